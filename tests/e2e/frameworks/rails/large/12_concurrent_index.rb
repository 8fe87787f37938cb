class ConcurrentIndex < ActiveRecord::Migration[7.0]
  disable_ddl_transaction!

  def up
    add_index :orders, :b, algorithm: :concurrently
    remove_index :orders, :b, algorithm: :concurrently
  end
end
