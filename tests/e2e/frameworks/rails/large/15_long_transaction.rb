class LongTransaction < ActiveRecord::Migration[7.0]
  def up
    add_column :orders, :b2, :text
    sleep 5
  end
end
