record 0 TransactionLogValue 0-1 flexible 1+
  ProducerId int64 0+                                         # the idempotent producer
  PreviousProducerId int64 1+ tag 0 1+ = -1                   # the producer id before this one, by which a repeated request is known; -1 for none
  NextProducerId int64 1+ tag 1 1+ = -1                       # the producer id to go on with once this transaction is complete, -1 for the same
  ProducerEpoch int16 0+                                      # its epoch; a higher one fences lower ones
  NextProducerEpoch int16 1+ tag 3 1+ = -1                    # the epoch to go on with then, -1 for none
  TransactionTimeoutMs int32 0+                               # how long a transaction may stay open before it is aborted, in ms
  TransactionStatus int8 0+  # 0 empty, 1 ongoing, 2 prepared to commit, 3 prepared to abort, 4 committed, 5 aborted, 6 dead, 7 fenced
  TransactionPartitions []PartitionsSchema 0+ null 0+         # the partitions in the transaction, null where it has ended
    Topic string 0+                                           # the topic
    PartitionIds []int32 0+                                   # the partitions, from 0
  TransactionLastUpdateTimestampMs int64 0+                   # when the transaction last changed, UTC ms since 1970
  TransactionStartTimestampMs int64 0+                        # when the transaction began, UTC ms since 1970
  ClientTransactionVersion int16 1+ tag 2 1+ = 0              # the transaction protocol that the client speaks
