api 1002 DescribeLogHistories 0-0 flexible 0+

request
  Topics []string 0+                                          # the topics

response
  Topics []DescribedHistory 0+                                # one entry a topic
    Name string 0+                                            # the topic
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    TopicId uuid 0+                                           # its id
    LogId uuid 0+                                             # the log that it holds: its id, unless it continues another log
    Forks []Fork 0+                                           # the forks, the oldest first
      Id int64 0+                                             # when it was made, in seconds since 1970
      StartOffsets []int64 0+                                 # the first offset that may differ, by partition
