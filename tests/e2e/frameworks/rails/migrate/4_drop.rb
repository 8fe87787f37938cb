class Drop < ActiveRecord::Migration[7.0]
  def up
    execute "SELECT halfway()"
    remove_column :rails_items, :note
  end
end
