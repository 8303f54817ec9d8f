api 1040 AppendToKeys 0-0 flexible 0+

request
  TimeoutMs int32 0+                                          # how long the appends may wait for their commit
  Appends []KeyAppend 0+                                      # independent of each other, and in no order
    TopicId uuid 0+                                           # the topic
    PartitionIndex int32 0+                                   # the partition of the key
    ExpectedVersion int64 0+                                  # the version that the key must have; -1 for a key without records, -2 for any
    IsIdNew bool 0+                                           # whether the append id was made for this append, so that only a retry has it
    Records records 0+                                        # one batch without a producer id, whose records all have the same key
    LogId uuid 0+ tag 0 0+                                    # the log of the expected version, all zero where unknown
    ForkId int64 0+ tag 1 0+                                  # that log's newest fork, 0 for none

response
  ThrottleTimeMs int32 0+                                     # how long the client has to wait because of a quota
  Results []KeyAppendResult 0+                                # one for each append, in their order
    ErrorCode error 0+                                        # what went wrong, 0 for nothing; INVALID_UPDATE_VERSION for a conflict
    ErrorMessage string 0+ null 0+ = null                     # a sentence about the error, null if the code says enough
    Version int64 0+ = -1                                     # the offset of the batch's last record; in a conflict, the key's version
    LogId uuid 0+ tag 0 0+                                    # the log of the version, all zero where unknown
    ForkId int64 0+ tag 1 0+                                  # that log's newest fork, 0 for none
    HasOtherCount bool 0+ tag 2 0+                            # whether the append id is known, and stands for another number of records
    HasOtherValues bool 0+ tag 3 0+                           # whether the append id is known, and stands for values with other bytes
