class Index < ActiveRecord::Migration[7.0]
  def up
    add_index :orders, :b
  end
end
