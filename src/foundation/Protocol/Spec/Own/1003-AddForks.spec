api 1003 AddForks 0-0 flexible 0+

request
  Topic string 0+                                             # the topic
  Forks []Fork 0+                                             # the forks to add, the oldest first; the topic may have some of them
    Id int64 0+                                               # when it was made, in seconds since 1970
    StartOffsets []int64 0+                                   # the first offset that may differ, by partition

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # the same in words, null where the code says it all
