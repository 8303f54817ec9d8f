record 16 ConsumerGroupRegularExpressionValue 0 flexible 0+
  Topics []string 0+                                          # the topics that the expression matches
  Version int64 0+                                            # the metadata offset that the expression was resolved as of
  Timestamp int64 0+                                          # when the expression was resolved, UTC ms since 1970
