api 1043 PauseCommits 0-0 flexible 0+

request
  DurationMs int32 0+                                         # how long this broker holds EndTxn requests back, at most 5000; 0 ends the pause

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
