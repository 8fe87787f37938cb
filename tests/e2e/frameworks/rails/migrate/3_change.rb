class Change < ActiveRecord::Migration[7.0]
  def up
    change_column :rails_items, :price, :bigint
  end
end
