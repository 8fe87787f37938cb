class Add < ActiveRecord::Migration[7.0]
  def up
    add_column :rails_items, :note, :text
  end
end
