namespace Milena.Schemas.Rules;

/// <summary>
/// Parses a CEL expression: <see href="https://github.com/google/cel-spec/blob/master/doc/langdef.md"/>.
/// </summary>
internal sealed class CelParser
{
    private const int MaxLength = 100_000;
    private const int MaxDepth = 100;

    /// <summary>
    /// Bounds the stack depth of the evaluation. Each operation adds a level, even in a flat chain such as
    /// <c>a + b + c</c>.
    /// </summary>
    private const int MaxOperations = 1000;

    /// <summary>The marker for the literal 9223372036854775808, which is a valid int only after a minus sign.</summary>
    public static readonly object MinInt64MagnitudeMarker = new();

    private readonly List<CelToken> _tokens;
    private int _tokenIndex;
    private int _depth;
    private int _operations;

    private CelParser(string text) => _tokens = CelLexer.Read(text);

    /// <exception cref="CelException">The text is not valid CEL.</exception>
    public static CelNode Parse(string text)
    {
        if (text.Length > MaxLength)
        {
            throw new CelException($"The expression has more than {MaxLength} characters.");
        }

        var parser = new CelParser(text);
        var node = parser.ReadExpression();
        if (parser.CurrentToken.Kind != CelTokenKind.End)
        {
            throw parser.CreateUnexpectedTokenError();
        }

        return node;
    }

    private CelToken CurrentToken => _tokens[_tokenIndex];

    private CelException CreateUnexpectedTokenError() =>
        new($"The expression is no CEL: '{CurrentToken.Text}' is not expected at character {CurrentToken.At + 1}.");

    private bool TryReadSymbol(string symbol)
    {
        var isNext = CurrentToken.Kind == CelTokenKind.Sign && CurrentToken.Text == symbol;
        if (isNext)
        {
            _tokenIndex++;
        }

        return isNext;
    }

    private bool TryReadOperation(string sign)
    {
        if (!TryReadSymbol(sign))
        {
            return false;
        }

        CountOperation();
        return true;
    }

    private void CountOperation()
    {
        _operations++;
        if (_operations > MaxOperations)
        {
            throw new CelException($"The expression has more than {MaxOperations} operations.");
        }
    }

    private void RequireSymbol(string sign)
    {
        if (!TryReadSymbol(sign))
        {
            throw new CelException(
                $"The expression is no CEL: '{sign}' is missing before '{CurrentToken.Text}', at character {CurrentToken.At + 1}.");
        }
    }

    private string ReadName()
    {
        var name = CurrentToken;
        if (name.Kind != CelTokenKind.Name)
        {
            throw CreateUnexpectedTokenError();
        }

        _tokenIndex++;
        return name.Text;
    }

    private string ReadFieldName()
    {
        if (CurrentToken.Kind != CelTokenKind.QuotedName)
        {
            return ReadName();
        }

        return _tokens[_tokenIndex++].Text;
    }

    private void EnterNestingLevel()
    {
        _depth++;
        if (_depth > MaxDepth)
        {
            throw new CelException($"The expression is nested more than {MaxDepth} levels deep.");
        }
    }

    private CelNode ReadExpression()
    {
        EnterNestingLevel();
        var condition = ReadOr();
        if (TryReadSymbol("?"))
        {
            var then = ReadOr();
            RequireSymbol(":");
            var otherwise = ReadExpression();
            var test = condition;
            condition = new CelNode(scope => test.Evaluate(scope) switch
            {
                true => then.Evaluate(scope),
                false => otherwise.Evaluate(scope),
                var other => throw CelOperators.NoOverload("?:", other),
            });
        }

        _depth--;
        return condition;
    }

    private CelNode ReadOr()
    {
        var left = ReadAnd();
        while (TryReadOperation("||"))
        {
            left = CelOperators.CreateLogicalOperator(left, ReadAnd(), decisive: true);
        }

        return left;
    }

    private CelNode ReadAnd()
    {
        var left = ReadRelation();
        while (TryReadOperation("&&"))
        {
            left = CelOperators.CreateLogicalOperator(left, ReadRelation(), decisive: false);
        }

        return left;
    }

    private CelNode ReadRelation()
    {
        var left = ReadSum();
        while (CurrentToken is { Kind: CelTokenKind.Sign, Text: "==" or "!=" or "<" or "<=" or ">" or ">=" }
            or { Kind: CelTokenKind.Name, Text: "in" })
        {
            left = ReadOperation(left, ReadSum);
        }

        return left;
    }

    private CelNode ReadSum()
    {
        var left = ReadProduct();
        while (CurrentToken is { Kind: CelTokenKind.Sign, Text: "+" or "-" })
        {
            left = ReadOperation(left, ReadProduct);
        }

        return left;
    }

    private CelNode ReadProduct()
    {
        var left = ReadUnary();
        while (CurrentToken is { Kind: CelTokenKind.Sign, Text: "*" or "/" or "%" })
        {
            left = ReadOperation(left, ReadUnary);
        }

        return left;
    }

    private CelNode ReadOperation(CelNode left, Func<CelNode> readRight)
    {
        var apply = CelOperators.Find(_tokens[_tokenIndex++].Text);
        CountOperation();
        var right = readRight();
        return new CelNode(scope => apply(left.Evaluate(scope), right.Evaluate(scope)));
    }

    private CelNode ReadUnary()
    {
        var sign = CurrentToken;
        if (sign is not { Kind: CelTokenKind.Sign, Text: "!" or "-" })
        {
            return ReadMember();
        }

        _tokenIndex++;
        if (sign.Text == "-" && CurrentToken.Value == MinInt64MagnitudeMarker)
        {
            _tokenIndex++;
            return ReadPostfixOperations(new CelNode(static _ => long.MinValue));
        }

        EnterNestingLevel();
        var operand = ReadUnary();
        _depth--;
        if (sign.Text == "!")
        {
            return new CelNode(scope => CelOperators.Not(operand.Evaluate(scope)));
        }

        return new CelNode(scope => CelOperators.Negate(operand.Evaluate(scope)));
    }

    private CelNode ReadMember() => ReadPostfixOperations(ReadPrimary());

    private CelNode ReadPostfixOperations(CelNode node)
    {
        while (true)
        {
            var operand = node;
            if (TryReadOperation("."))
            {
                var name = ReadFieldName();
                if (TryReadSymbol("("))
                {
                    var arguments = ReadList(")");
                    if (operand.Name == "strings" && name == "quote")
                    {
                        // Here "strings" is a namespace, not the receiver of a method call.
                        node = CelFunctions.Call("strings.quote", arguments);
                    }
                    else
                    {
                        node = CelMacros.TryExpand(name, operand, arguments)
                            ?? CelFunctions.Call(name, [operand, .. arguments]);
                    }
                }
                else if (operand.Selection is ({ Name: { } first }, var second)
                    && CelType.Find($"{first}.{second}.{name}") is { } type)
                {
                    // A qualified type name, such as google.protobuf.Timestamp.
                    node = new CelNode(_ => type);
                }
                else
                {
                    node = new CelNode(scope => CelOperators.Select(operand.Evaluate(scope), name))
                    {
                        Selection = (operand, name),
                    };
                }
            }
            else if (TryReadOperation("["))
            {
                var index = ReadExpression();
                RequireSymbol("]");
                node = new CelNode(scope => CelOperators.Index(operand.Evaluate(scope), index.Evaluate(scope)));
            }
            else
            {
                return node;
            }
        }
    }

    private CelNode ReadPrimary()
    {
        if (CurrentToken is { Kind: CelTokenKind.Literal, Value: var value } && value != MinInt64MagnitudeMarker)
        {
            _tokenIndex++;
            return new CelNode(_ => value);
        }

        if (TryReadSymbol("("))
        {
            var inner = ReadExpression();
            RequireSymbol(")");
            // Use a new node, so that a name in parentheses does not count as a plain identifier.
            return new CelNode(inner.Evaluate);
        }

        if (TryReadSymbol("["))
        {
            var items = ReadList("]");
            return new CelNode(scope => items.ConvertAll(item => item.Evaluate(scope)));
        }

        return TryReadSymbol("{") ? ReadMap() : ReadIdentifierOrCall();
    }

    private CelNode ReadIdentifierOrCall()
    {
        TryReadSymbol(".");
        var name = ReadName();
        if (name is "true" or "false")
        {
            object constant = name == "true";
            return new CelNode(_ => constant);
        }

        if (name == "null")
        {
            return new CelNode(static _ => null);
        }

        if (TryReadSymbol("("))
        {
            var arguments = ReadList(")");
            return name == "has" ? CelMacros.Has(arguments) : CelFunctions.Call(name, [.. arguments]);
        }

        if (name == "in")
        {
            throw CreateUnexpectedTokenError();
        }

        return new CelNode(scope => ResolveIdentifier(name, scope)) { Name = name };
    }

    private static object? ResolveIdentifier(string name, CelScope? scope)
    {
        if (scope is not null && scope.TryFind(name, out var value))
        {
            return value;
        }

        return CelType.Find(name) ?? throw new CelException($"There is no '{name}'.");
    }

    private List<CelNode> ReadList(string end)
    {
        var items = new List<CelNode>();
        while (!TryReadSymbol(end))
        {
            items.Add(ReadExpression());
            if (!TryReadSymbol(","))
            {
                RequireSymbol(end);
                break;
            }
        }

        return items;
    }

    private CelNode ReadMap()
    {
        var members = new List<(CelNode Key, CelNode Value)>();
        while (!TryReadSymbol("}"))
        {
            var key = ReadExpression();
            RequireSymbol(":");
            members.Add((key, ReadExpression()));
            if (!TryReadSymbol(","))
            {
                RequireSymbol("}");
                break;
            }
        }

        return new CelNode(scope =>
        {
            RuleBudget.SpendOnMap();
            var map = new ValueMap();
            foreach (var (key, value) in members)
            {
                var name = key.Evaluate(scope);
                if (name is not (long or ulong or bool or string))
                {
                    throw new CelException("A key of a map is no whole number, boolean or string.");
                }

                if (!map.TryAdd(name, value.Evaluate(scope)))
                {
                    throw new CelException($"A map has the key '{name}' twice.");
                }
            }

            return map;
        });
    }
}
