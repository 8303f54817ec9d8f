record 16 ConsumerGroupRegularExpressionKey 0 flexible none
  GroupId string 0                                            # the consumer group
  RegularExpression string 0                                  # the expression, as the member sent it
