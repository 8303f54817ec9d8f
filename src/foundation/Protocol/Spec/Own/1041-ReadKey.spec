api 1041 ReadKey 0-0 flexible 0+

request
  TopicId uuid 0+                                             # the topic
  PartitionIndex int32 0+                                     # the partition of the key
  Key bytes 0+                                                # the key
  FromVersion int64 0+                                        # the lowest offset to return; -1 for the latest record alone
  MaxRecords int32 0+                                         # how many records to return at most; 0 for only the version
  MaxBytes int32 0+                                           # no record is added once this many bytes are reached

response
  ThrottleTimeMs int32 0+                                     # how long the client has to wait because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # a sentence about the error, null if the code says enough
  Version int64 0+ = -1                                       # the key's version
  NextVersion int64 0+ = -1                                   # where to continue if the limits left records out, else -1
  Records []KeyRecord 0+                                      # committed records, ascending
    Offset int64 0+                                           # the record's offset, which is its version
    TimestampMs int64 0+                                      # its timestamp
    LeaderEpoch int32 0+                                      # the epoch of the leader that wrote it
    HasValue bool 0+                                          # false for a tombstone
    Value bytes 0+                                            # its value
    HeaderCount int32 0+                                      # the number of its headers
    Headers bytes 0+                                          # its headers, encoded as in a batch
  LogId uuid 0+ tag 0 0+                                      # the log of the version, all zero where unknown
  ForkId int64 0+ tag 1 0+                                    # that log's newest fork, 0 for none
