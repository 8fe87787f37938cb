class Create < ActiveRecord::Migration[7.0]
  def up
    create_table(:rails_items) { |table| table.integer :price }
  end
end
