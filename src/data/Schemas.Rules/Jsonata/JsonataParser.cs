using static Milena.Schemas.Rules.JsonataNode;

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
                JsonataTokenKind.Variable => new Variable(token.Text),
                JsonataTokenKind.Name when token.Text is "function" or "λ" && IsNext("(") => ReadLambda(),
                JsonataTokenKind.Name when token.Text is "true" or "false" => new Literal(token.Text == "true"),
                JsonataTokenKind.Name when token.Text == "null" => new Literal(null),
                JsonataTokenKind.Name => new Field(token.Text),
                JsonataTokenKind.End => throw new JsonataException("The expression is no JSONata: it ends too early."),
                _ => new Literal(token.Value),
            };
        }

        _token = _lexer.Next(afterValue: token.Text is "*" or "**" or "%");
        switch (token.Text)
        {
            case "*":
                return new Wildcard();
            case "**":
                return new Descendants();
            case "-":
                var operand = ReadExpression(NegationPrecedence);
                if (operand is Literal { Value: long or double } number)
                {
                    return number with { Value = JsonataValues.Negate(number.Value) };
                }

                return new Negation(operand);
            case "(":
                return new Block(ReadList(")", ";"));
            case "[":
                return new ArrayOf(ReadList("]", ","));
            case "{":
                return ReadObject();
            case "|":
                var location = ReadExpression(0);
                RequireSymbol("|");
                var update = ReadExpression(0);
                var deletion = TryReadSymbol(",") ? ReadExpression(0) : null;
                RequireSymbol("|", afterValue: true);
                return new Transform(location, update, deletion);
            case "?":
                return new Placeholder();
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

    private ObjectOf ReadObject()
    {
        var members = new List<(JsonataNode, JsonataNode)>();
        while (!IsNext("}"))
        {
            var key = ReadExpression(0);
            RequireSymbol(":");
            members.Add((key, ReadExpression(0)));
            if (!TryReadSymbol(","))
            {
                break;
            }
        }

        RequireSymbol("}", afterValue: true);
        return new ObjectOf(members);
    }

    private Lambda ReadLambda()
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
        return new Lambda(parameters, signature, body);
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
                var isPartial = arguments.Exists(argument => argument is Placeholder);
                return isPartial ? new PartialCall(left, arguments) : new Call(left, arguments);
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
                return new Condition(left, then, TryReadSymbol(":") ? ReadExpression(0) : null);
            case ":=":
                if (left is not Variable { Filters: [], Group: null } variable)
                {
                    throw new JsonataException("The expression is no JSONata: ':=' needs a variable before it.");
                }

                // Lowering the precedence by one makes the assignment right-associative.
                return new Assignment(variable.Name, ReadExpression(precedence - 1));
            default:
                return new Binary(sign, left, ReadExpression(precedence));
        }
    }

    /// <summary>Appends a step to a path, so that <c>a.b.c</c> becomes one flat list of steps.</summary>
    private static PathOf AppendPathStep(JsonataNode left, JsonataNode right)
    {
        if (Array.Exists([left, right], step => step is Literal { Value: not (string or JsonataFunction) }))
        {
            throw new JsonataException(
                "The expression is no JSONata: a number, a boolean or null cannot be a step of a path.");
        }

        var earlierSteps = left is PathOf { Group: null } path ? path.Steps : [ToPathStep(left)];
        return new PathOf([.. earlierSteps, ToPathStep(right)]) { KeepsArray = left.KeepsArray || right.KeepsArray };
    }

    /// <summary>In a path, a string literal is a field name.</summary>
    private static JsonataNode ToPathStep(JsonataNode node) =>
        node is Literal { Value: string name }
            ? new Field(name) { Filters = node.Filters, Group = node.Group, KeepsArray = node.KeepsArray }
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
        if (left is PathOf { Steps: [.., var last] } path)
        {
            return path with { Steps = [.. path.Steps.SkipLast(1), last with { Filters = [.. last.Filters, filter] }] };
        }

        return left with { Filters = [.. left.Filters, filter] };
    }

    private PathOf ReadSort(JsonataNode left)
    {
        RequireSymbol("(");
        var terms = new List<(JsonataNode, bool)>();
        do
        {
            var isDescending = TryReadSymbol(">");
            if (!isDescending)
            {
                TryReadSymbol("<");
            }

            terms.Add((ReadExpression(0), isDescending));
        }
        while (TryReadSymbol(","));
        RequireSymbol(")", afterValue: true);
        var earlierSteps = left is PathOf { Group: null } path ? path.Steps : [left];
        return new PathOf([.. earlierSteps, new Sort(terms)]) { KeepsArray = left.KeepsArray };
    }
}
