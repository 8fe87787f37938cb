class Rewrite < ActiveRecord::Migration[7.0]
  def up
    remove_index :orders, :b
    change_column :orders, :b, :bigint
  end
end
