record 1009 LogHistoryRecord 0 flexible 0+
  TopicId uuid 0+                                             # the topic
  ContinuedLogId uuid 0+                                      # the log that it continues at the same offsets, zero for none
  Forks []Fork 0+                                             # the forks, the oldest first
    Id int64 0+                                               # when it was made, in seconds since 1970
    StartOffsets []int64 0+                                   # the first offset that may differ, by partition
