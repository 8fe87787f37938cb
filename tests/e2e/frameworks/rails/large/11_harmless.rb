class Harmless < ActiveRecord::Migration[7.0]
  def up
    add_column :orders, :b1, :text
  end
end
