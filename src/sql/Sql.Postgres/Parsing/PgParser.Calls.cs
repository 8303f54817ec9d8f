using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>
/// Parses function calls, including OVER clauses and the standard's keyword syntax, as in <c>EXTRACT(year FROM t)</c>.
/// </summary>
internal partial class PgParser
{
    private static readonly string[] IntervalParts = ["years", "months", "weeks", "days", "hours", "mins", "secs"];

    /// <summary>The windows that the WINDOW clause of the current SELECT names.</summary>
    private Dictionary<string, Over> _windows = [];

    private Call ParseCallAfterName(string name)
    {
        Expect("(");
        var call = name switch
        {
            "EXTRACT" => ParseExtractArguments(),
            "POSITION" => ParsePositionArguments(),
            "TRIM" => ParseTrimArguments(),
            "SUBSTRING" or "OVERLAY" => new Call(name, ParseKeywordArguments()),
            "MAKE_INTERVAL" => new Call(name, ParseNamedArguments(IntervalParts)),
            _ => ParseOrdinaryArguments(name),
        };
        Expect(")");
        if (TryTake("WITHIN", "GROUP"))
        {
            Expect("(", "ORDER", "BY");
            call = call with { OrderBy = ReadSeparated(ParseOrdering), IsWithinGroup = true };
            Expect(")");
        }

        if (TryTake("FILTER", "(", "WHERE"))
        {
            call = call with { Filter = ParseExpression() };
            Expect(")");
        }

        if (TryTake("OVER"))
        {
            var window = Current.Is("(") ? ParseWindow() : GetNamedWindow(ParseName());
            call = call with { Over = window };
        }

        return call;
    }

    private Call ParseOrdinaryArguments(string name)
    {
        var isDistinct = !TryTake("ALL") && TryTake("DISTINCT");
        List<Expression> arguments = [];
        if (TryTake("*"))
        {
            arguments = [new Star()];
        }
        else if (!Current.Is(")"))
        {
            arguments = ReadSeparated(ParseExpression);
        }

        if (Current.Is("=>") || Current.Is(":="))
        {
            throw CreateUnsupportedError($"a named argument of {name.ToLowerInvariant()}");
        }

        return new Call(name, arguments)
        {
            IsDistinct = isDistinct,
            OrderBy = TryTake("ORDER", "BY") ? ReadSeparated(ParseOrdering) : [],
        };
    }

    private Call ParseExtractArguments()
    {
        var field = Current.Kind == TokenKind.Text ? Take().Text : ParseLabel();
        Expect("FROM");
        return new Call("EXTRACT", [new Literal(field), ParseExpression()]);
    }

    private Call ParsePositionArguments()
    {
        var substring = ParseTighterThan(Binding.Like);
        Expect("IN");
        return new Call("POSITION", [ParseExpression(), substring]);
    }

    private Call ParseTrimArguments()
    {
        var name = "BTRIM";
        if (TryTake("LEADING"))
        {
            name = "LTRIM";
        }
        else if (TryTake("TRAILING"))
        {
            name = "RTRIM";
        }

        TryTake("BOTH");
        var arguments = Current.Is("FROM") ? [] : ReadSeparated(ParseExpression);
        if (TryTake("FROM"))
        {
            // TRIM(characters FROM text) means BTRIM(text, characters).
            arguments = [.. ReadSeparated(ParseExpression), .. arguments];
        }

        return new Call(name, arguments);
    }

    /// <summary>Reads arguments with commas, or with PLACING, FROM and FOR between them.</summary>
    private List<Expression> ParseKeywordArguments()
    {
        var arguments = ReadSeparated(ParseExpression);
        if (TryTake("PLACING"))
        {
            arguments.Add(ParseExpression());
        }

        var from = TryTake("FROM") ? ParseExpression() : null;
        var count = TryTake("FOR") ? ParseExpression() : null;
        // FROM may also follow FOR. With FOR alone, the start is 1.
        if (from is null && TryTake("FROM"))
        {
            from = ParseExpression();
        }

        if (count is not null)
        {
            from ??= new Literal(1);
        }

        return [.. arguments, .. new[] { from, count }.OfType<Expression>()];
    }

    /// <summary>Reads arguments that may be named, as in <c>days => 3</c>. Those that are left out are 0.</summary>
    private Expression[] ParseNamedArguments(string[] names)
    {
        var arguments = Array.ConvertAll(names, _ => (Expression)new Literal(0));
        if (Current.Is(")"))
        {
            return arguments;
        }

        var position = 0;
        do
        {
            var index = position;
            if (Peek().Is("=>") || Peek().Is(":="))
            {
                index = Array.IndexOf(names, ParseLabel());
                TokenIndex++;
            }

            if (index < 0 || index >= names.Length)
            {
                throw Wrong();
            }

            arguments[index] = ParseExpression();
            position++;
        }
        while (TryTake(","));

        return arguments;
    }

    /// <summary>
    /// Looks ahead to parse the WINDOW clause of the current SELECT, then restores the position. Named windows must be
    /// known early, because the select list refers to them before the clause defines them.
    /// </summary>
    /// <returns>
    /// The indexes of the clause's first token and of the token after it; -1 if there is no such clause.
    /// </returns>
    private (int Start, int End) ParseWindowClauseAhead()
    {
        var resumeAt = TokenIndex;
        _windows = [];
        while (Current.Kind != TokenKind.End && !Current.Is(")") && !Current.Is(";") && !Current.Is("SELECT"))
        {
            if (Current.Is("WINDOW") && Peek(2).Is("AS") && Peek(3).Is("("))
            {
                var start = TokenIndex;
                TokenIndex++;
                ReadSeparated(ParseWindowDefinition);
                var end = TokenIndex;
                TokenIndex = resumeAt;
                return (start, end);
            }

            var lastSkipped = Current.Is("(") ? FindClosingParenthesis(TokenIndex) : TokenIndex;
            TokenIndex = Math.Min(lastSkipped + 1, Tokens.Count - 1);
        }

        TokenIndex = resumeAt;
        return (-1, -1);
    }

    private Over ParseWindowDefinition()
    {
        var name = ParseName();
        Expect("AS");
        _windows[name] = ParseWindow();
        return _windows[name];
    }

    private Over GetNamedWindow(string name) =>
        _windows.GetValueOrDefault(name)
        ?? throw CreateError(SqlError.UndefinedObject, $"window \"{name}\" does not exist");

    private Over ParseWindow()
    {
        Expect("(");
        Over over;
        if (IsName && Current is not { Kind: TokenKind.Word, Text: "PARTITION" or "ROWS" or "RANGE" or "GROUPS" })
        {
            over = GetNamedWindow(ParseName());
        }
        else
        {
            var partitionBy = TryTake("PARTITION", "BY") ? ReadSeparated(ParseExpression) : [];
            over = new Over(partitionBy, [], null);
        }

        if (over.OrderBy.Count == 0 && TryTake("ORDER", "BY"))
        {
            over = over with { OrderBy = ReadSeparated(ParseOrdering) };
        }

        if (TryParseFrameUnit() is { } unit)
        {
            over = over with { Frame = ParseFrame(unit) };
        }

        Expect(")");
        return over;
    }

    private FrameUnit? TryParseFrameUnit()
    {
        if (TryTake("ROWS"))
        {
            return FrameUnit.Rows;
        }

        if (TryTake("RANGE"))
        {
            return FrameUnit.Range;
        }

        return TryTake("GROUPS") ? FrameUnit.Groups : null;
    }

    private Frame ParseFrame(FrameUnit unit)
    {
        var isBetween = TryTake("BETWEEN");
        var start = ParseFrameBound();
        if (isBetween && !TryTake("AND"))
        {
            throw Wrong();
        }

        var end = isBetween ? ParseFrameBound() : new FrameBound(BoundKind.CurrentRow, null);
        if (!TryTake("EXCLUDE", "NO", "OTHERS") && Current.Is("EXCLUDE"))
        {
            throw CreateUnsupportedError("EXCLUDE");
        }

        if (start.Kind == BoundKind.UnboundedFollowing
            || end.Kind == BoundKind.UnboundedPreceding
            || start.Kind > end.Kind)
        {
            throw CreateError(SqlError.WindowingError, "the frame of a window ends before it starts");
        }

        return new Frame(unit, start, end);
    }

    private FrameBound ParseFrameBound()
    {
        if (TryTake("UNBOUNDED", "PRECEDING"))
        {
            return new FrameBound(BoundKind.UnboundedPreceding, null);
        }

        if (TryTake("UNBOUNDED", "FOLLOWING"))
        {
            return new FrameBound(BoundKind.UnboundedFollowing, null);
        }

        if (TryTake("CURRENT", "ROW"))
        {
            return new FrameBound(BoundKind.CurrentRow, null);
        }

        var offset = ParseTighterThan(Binding.And);
        if (TryTake("PRECEDING"))
        {
            return new FrameBound(BoundKind.Preceding, offset);
        }

        Expect("FOLLOWING");
        return new FrameBound(BoundKind.Following, offset);
    }
}
