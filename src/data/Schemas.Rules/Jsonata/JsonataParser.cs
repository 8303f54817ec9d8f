namespace Milena.Schemas.Rules;

/// <summary>Parses a JSONata expression: <see href="https://docs.jsonata.org/"/>.</summary>
internal sealed class JsonataParser
{
    private const int MaxLength = 100_000;
    private const int MaxDepth = 100;
    private const int MaxOperations = 1000;
    private const int NegationPrecedence = 70;

    /// <summary>The precedence (left binding power) of each operator. A higher number binds more tightly.</summary>
    private static readonly Dictionary<string, int> Precedences = new()
    {
        ["."] = 75,
        ["["] = 80,
        ["("] = 80,
        ["{"] = 70,
        ["*"] = 60,
        ["/"] = 60,
        ["%"] = 60,
        ["+"] = 50,
        ["-"] = 50,
        ["&"] = 50,
        ["="] = 40,
        ["!="] = 40,
        ["<"] = 40,
        ["<="] = 40,
        [">"] = 40,
        [">="] = 40,
        ["~>"] = 40,
        ["^"] = 40,
        ["in"] = 40,
        ["?:"] = 40,
        ["??"] = 40,
        ["and"] = 30,
        ["or"] = 25,
        [".."] = 20,
        ["?"] = 20,
        [":="] = 10,
    };

    private readonly JsonataLexer _lexer;
    private JsonataToken _token;
    private int _depth;
    private int _operations;

    private JsonataParser(string text)
    {
        _lexer = new JsonataLexer(text);
        _token = _lexer.Next(afterValue: false);
    }

    /// <exception cref="JsonataException">The text is not valid JSONata.</exception>
    public static JsonataNode Parse(string text)
    {
        if (text.Length > MaxLength)
        {
            throw new JsonataException($"The expression has more than {MaxLength} characters.");
        }

        var parser = new JsonataParser(text);
        var node = parser.ReadExpression(0);
        if (parser._token.Kind != JsonataTokenKind.End)
        {
            throw parser.CreateUnexpectedTokenError();
        }

        return node;
    }

    private JsonataException CreateUnexpectedTokenError() =>
        new($"The expression is no JSONata: '{_token.Text}' is not expected at character {_token.At + 1}.");

    private bool IsNext(string sign) => _token.Kind == JsonataTokenKind.Sign && _token.Text == sign;

    private bool TryReadSymbol(string sign, bool afterValue = false)
    {
        var isNext = IsNext(sign);
        if (isNext)
        {
            _token = _lexer.Next(afterValue);
        }

        return isNext;
    }

    private void RequireSymbol(string sign, bool afterValue = false)
    {
        if (!TryReadSymbol(sign, afterValue))
        {
            throw new JsonataException(
                $"The expression is no JSONata: '{sign}' is missing before '{_token.Text}', at character {_token.At + 1}.");
        }
    }

    /// <param name="minPrecedence">Only operators above this precedence are read; 0 reads a whole expression.</param>
    private JsonataNode ReadExpression(int minPrecedence)
    {
        _depth++;
        if (_depth > MaxDepth)
        {
            throw new JsonataException($"The expression is nested more than {MaxDepth} levels deep.");
        }

        var left = ReadValue();
        while (_token.Kind == JsonataTokenKind.Sign
            && Precedences.TryGetValue(_token.Text, out var nextPrecedence)
            && minPrecedence < nextPrecedence)
        {
            _operations++;
            if (_operations > MaxOperations)
            {
                throw new JsonataException($"The expression has more than {MaxOperations} operations.");
            }

            left = ReadOperator(left, nextPrecedence);
        }

        _depth--;
        return left;
    }

    private JsonataNode ReadValue()
    {
        var token = _token;
        if (token.Kind != JsonataTokenKind.Sign)
        {
            _token = _lexer.Next(afterValue: true);
            return token.Kind switch
            {
                JsonataTokenKind.Variable => new JsonataNode(JsonataKind.Variable, token.Text),
                JsonataTokenKind.Name when token.Text is "function" or "λ" && IsNext("(") => ReadLambda(),
                JsonataTokenKind.Name when token.Text is "true" or "false" =>
                    new JsonataNode(JsonataKind.Literal) { Value = token.Text == "true" },
                JsonataTokenKind.Name when token.Text == "null" => new JsonataNode(JsonataKind.Literal),
                JsonataTokenKind.Name => new JsonataNode(JsonataKind.Name, token.Text),
                JsonataTokenKind.End => throw new JsonataException("The expression is no JSONata: it ends too early."),
                _ => new JsonataNode(JsonataKind.Literal) { Value = token.Value },
            };
        }

        _token = _lexer.Next(afterValue: token.Text is "*" or "**" or "%");
        switch (token.Text)
        {
            case "*":
                return new JsonataNode(JsonataKind.Wildcard);
            case "**":
                return new JsonataNode(JsonataKind.Descendants);
            case "-":
                var operand = ReadExpression(NegationPrecedence);
                if (operand is { Kind: JsonataKind.Literal, Value: long or double })
                {
                    return operand with { Value = JsonataValues.Negate(operand.Value) };
                }

                return new JsonataNode(JsonataKind.Negation, "-", operand);
            case "(":
                return new JsonataNode(JsonataKind.Block, "", ReadList(")", ";"));
            case "[":
                return new JsonataNode(JsonataKind.Array, "", ReadList("]", ","));
            case "{":
                return ReadObject();
            case "|":
                var parts = new List<JsonataNode> { ReadExpression(0) };
                RequireSymbol("|");
                parts.Add(ReadExpression(0));
                if (TryReadSymbol(","))
                {
                    parts.Add(ReadExpression(0));
                }

                RequireSymbol("|", afterValue: true);
                return new JsonataNode(JsonataKind.Update, "", parts);
            case "?":
                return new JsonataNode(JsonataKind.Placeholder);
            case "%":
                throw new JsonataException("The parent operator '%' is not supported.");
            default:
                throw new JsonataException(
                    $"The expression is no JSONata: '{token.Text}' is not expected at character {token.At + 1}.");
        }
    }

    private List<JsonataNode> ReadList(string end, string separator)
    {
        var items = new List<JsonataNode>();
        while (!IsNext(end))
        {
            items.Add(ReadExpression(0));
            if (!TryReadSymbol(separator))
            {
                break;
            }
        }

        RequireSymbol(end, afterValue: true);
        return items;
    }

    private JsonataNode ReadObject()
    {
        var members = new List<JsonataNode>();
        while (!IsNext("}"))
        {
            members.Add(ReadExpression(0));
            RequireSymbol(":");
            members.Add(ReadExpression(0));
            if (!TryReadSymbol(","))
            {
                break;
            }
        }

        RequireSymbol("}", afterValue: true);
        return new JsonataNode(JsonataKind.Object, "", members);
    }

    private JsonataNode ReadLambda()
    {
        RequireSymbol("(");
        var parameters = new List<string>();
        while (!IsNext(")"))
        {
            if (_token.Kind != JsonataTokenKind.Variable)
            {
                throw CreateUnexpectedTokenError();
            }

            parameters.Add(_token.Text);
            _token = _lexer.Next(afterValue: true);
            if (!TryReadSymbol(","))
            {
                break;
            }
        }

        RequireSymbol(")", afterValue: true);
        JsonataSignature? signature = null;
        if (IsNext("<"))
        {
            signature = _lexer.ReadSignature(_token.At);
            _token = _lexer.Next(afterValue: true);
        }

        RequireSymbol("{");
        var body = ReadExpression(0);
        RequireSymbol("}", afterValue: true);
        return new JsonataNode(JsonataKind.Lambda, "", body) { Parameters = parameters, Value = signature };
    }

    private JsonataNode ReadOperator(JsonataNode left, int precedence)
    {
        var sign = _token.Text;
        _token = _lexer.Next(afterValue: false);
        switch (sign)
        {
            case ".":
                return AppendPathStep(left, ReadExpression(precedence));
            case "[":
                return ReadFilter(left);
            case "(":
                var arguments = ReadList(")", ",");
                return new JsonataNode(
                    arguments.Exists(argument => argument.Kind == JsonataKind.Placeholder)
                        ? JsonataKind.PartialCall
                        : JsonataKind.Call,
                    "", [left, .. arguments]);
            case "{":
                if (left.Group is not null)
                {
                    throw new JsonataException("The expression is no JSONata: only one group may stand behind a path.");
                }

                return left with { Group = ReadObject() };
            case "^":
                return ReadSort(left);
            case "?":
                var then = ReadExpression(0);
                if (TryReadSymbol(":"))
                {
                    return new JsonataNode(JsonataKind.Condition, "", left, then, ReadExpression(0));
                }

                return new JsonataNode(JsonataKind.Condition, "", left, then);
            case ":=":
                if (left is not { Kind: JsonataKind.Variable, Filters: [], Group: null })
                {
                    throw new JsonataException("The expression is no JSONata: ':=' needs a variable before it.");
                }

                // Lowering the precedence by one makes the assignment right-associative.
                return new JsonataNode(JsonataKind.Binding, left.Text, ReadExpression(precedence - 1));
            default:
                return new JsonataNode(JsonataKind.Binary, sign, left, ReadExpression(precedence));
        }
    }

    /// <summary>Appends a step to a path, so that <c>a.b.c</c> becomes one flat list of steps.</summary>
    private static JsonataNode AppendPathStep(JsonataNode left, JsonataNode right)
    {
        if (Array.Exists(
            [left, right], step => step is { Kind: JsonataKind.Literal, Value: not (string or JsonataFunction) }))
        {
            throw new JsonataException(
                "The expression is no JSONata: a number, a boolean or null cannot be a step of a path.");
        }

        var earlierSteps = left is { Kind: JsonataKind.Path, Group: null } ? left.Parts : [ToPathStep(left)];
        return new JsonataNode(JsonataKind.Path, "", [.. earlierSteps, ToPathStep(right)])
        {
            KeepsArray = left.KeepsArray || right.KeepsArray,
        };
    }

    /// <summary>In a path, a string literal is a field name.</summary>
    private static JsonataNode ToPathStep(JsonataNode node) =>
        node is { Kind: JsonataKind.Literal, Value: string name }
            ? node with { Kind = JsonataKind.Name, Text = name }
            : node;

    private JsonataNode ReadFilter(JsonataNode left)
    {
        if (TryReadSymbol("]", afterValue: true))
        {
            return left with { KeepsArray = true };
        }

        var filter = ReadExpression(0);
        RequireSymbol("]", afterValue: true);
        if (left.Group is not null)
        {
            throw new JsonataException("The expression is no JSONata: a filter may not stand behind a group.");
        }

        // In a path, the filter belongs to the last step: it is applied separately to that step's results for each
        // input item.
        if (left.Kind == JsonataKind.Path)
        {
            return left with
            {
                Parts =
                [
                    .. left.Parts.SkipLast(1),
                    left.Parts[^1] with { Filters = [.. left.Parts[^1].Filters, filter] },
                ],
            };
        }

        return left with { Filters = [.. left.Filters, filter] };
    }

    private JsonataNode ReadSort(JsonataNode left)
    {
        RequireSymbol("(");
        var terms = new List<JsonataNode>();
        var descending = new List<bool>();
        do
        {
            var isDescending = TryReadSymbol(">");
            if (!isDescending)
            {
                TryReadSymbol("<");
            }

            descending.Add(isDescending);
            terms.Add(ReadExpression(0));
        }
        while (TryReadSymbol(","));
        RequireSymbol(")", afterValue: true);
        var sort = new JsonataNode(JsonataKind.Sort, "", terms) { Descending = descending };
        return new JsonataNode(
            JsonataKind.Path,
            "",
            left is { Kind: JsonataKind.Path, Group: null } ? [.. left.Parts, sort] : [left, sort])
        {
            KeepsArray = left.KeepsArray
        };
    }
}
