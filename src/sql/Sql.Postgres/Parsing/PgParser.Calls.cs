using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Calls of functions, with the keywords that the SQL standard puts between some arguments, and with windows.</summary>
internal partial class PgParser
{
    private static readonly string[] IntervalParts = ["years", "months", "weeks", "days", "hours", "mins", "secs"];

    /// <summary>The windows that the WINDOW clause of the current SELECT names.</summary>
    private Dictionary<string, Over> _windows = [];

    private Call CallRest(string name)
    {
        Expect("(");
        var call = name switch
        {
            "EXTRACT" => Extract(),
            "POSITION" => Position(),
            "TRIM" => Trim(),
            "SUBSTRING" or "OVERLAY" => new Call(name, WithKeywords()),
            "MAKE_INTERVAL" => new Call(name, ByNames(IntervalParts)),
            _ => Arguments(name),
        };
        Expect(")");
        if (TryTake("WITHIN", "GROUP"))
        {
            Expect("(", "ORDER", "BY");
            call = call with { OrderBy = List(Ordering), IsWithinGroup = true };
            Expect(")");
        }

        if (TryTake("FILTER", "(", "WHERE"))
        {
            call = call with { Filter = Expression() };
            Expect(")");
        }

        if (TryTake("OVER"))
        {
            var window = Current.Is("(") ? Window() : WindowNamed(Name());
            call = call with { Over = window };
        }

        return call;
    }

    private Call Arguments(string name)
    {
        var isDistinct = !TryTake("ALL") && TryTake("DISTINCT");
        List<Expression> arguments = [];
        if (TryTake("*"))
        {
            arguments = [new Star()];
        }
        else if (!Current.Is(")"))
        {
            arguments = List(Expression);
        }

        if (Current.Is("=>") || Current.Is(":="))
        {
            throw Missing($"a named argument of {name.ToLowerInvariant()}");
        }

        return new Call(name, arguments) { IsDistinct = isDistinct, OrderBy = TryTake("ORDER", "BY") ? List(Ordering) : [] };
    }

    private Call Extract()
    {
        var field = Current.Kind == TokenKind.Text ? Take().Text : Label();
        Expect("FROM");
        return new Call("EXTRACT", [new Literal(field), Expression()]);
    }

    private Call Position()
    {
        var substring = Tighter(Binding.Like);
        Expect("IN");
        return new Call("POSITION", [Expression(), substring]);
    }

    private Call Trim()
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
        var arguments = Current.Is("FROM") ? [] : List(Expression);
        if (TryTake("FROM"))
        {
            // TRIM(characters FROM text) means BTRIM(text, characters).
            arguments = [.. List(Expression), .. arguments];
        }

        return new Call(name, arguments);
    }

    /// <summary>Reads arguments with commas, or with PLACING, FROM and FOR between them.</summary>
    private List<Expression> WithKeywords()
    {
        var arguments = List(Expression);
        if (TryTake("PLACING"))
        {
            arguments.Add(Expression());
        }

        var from = TryTake("FROM") ? Expression() : null;
        var count = TryTake("FOR") ? Expression() : null;
        // FROM may also follow FOR. With FOR alone, the start is 1.
        if (from is null && TryTake("FROM"))
        {
            from = Expression();
        }

        if (count is not null)
        {
            from ??= new Literal(1);
        }

        return [.. arguments, .. new[] { from, count }.OfType<Expression>()];
    }

    /// <summary>Reads arguments that may be named, as in <c>days => 3</c>. Those that are left out are 0.</summary>
    private Expression[] ByNames(string[] names)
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
                index = Array.IndexOf(names, Label());
                At++;
            }

            if (index < 0 || index >= names.Length)
            {
                throw Wrong();
            }

            arguments[index] = Expression();
            position++;
        }
        while (TryTake(","));

        return arguments;
    }

    /// <summary>Reads the WINDOW clause of the SELECT that has just begun, because the calls that name its windows come before it.</summary>
    /// <returns>The indexes of the clause's first token and of the token after it; -1 if there is no such clause.</returns>
    private (int Start, int End) NamedWindows()
    {
        var resumeAt = At;
        _windows = [];
        while (Current.Kind != TokenKind.End && !Current.Is(")") && !Current.Is(";") && !Current.Is("SELECT"))
        {
            if (Current.Is("WINDOW") && Peek(2).Is("AS") && Peek(3).Is("("))
            {
                var start = At;
                At++;
                List(DefineWindow);
                var end = At;
                At = resumeAt;
                return (start, end);
            }

            var lastSkipped = Current.Is("(") ? ClosingOf(At) : At;
            At = Math.Min(lastSkipped + 1, Tokens.Count - 1);
        }

        At = resumeAt;
        return (-1, -1);
    }

    private Over DefineWindow()
    {
        var name = Name();
        Expect("AS");
        _windows[name] = Window();
        return _windows[name];
    }

    private Over WindowNamed(string name) =>
        _windows.GetValueOrDefault(name) ?? throw Rejected(SqlError.UndefinedObject, $"window \"{name}\" does not exist");

    private Over Window()
    {
        Expect("(");
        Over over;
        if (IsName && Current is not { Kind: TokenKind.Word, Text: "PARTITION" or "ROWS" or "RANGE" or "GROUPS" })
        {
            over = WindowNamed(Name());
        }
        else
        {
            var partitionBy = TryTake("PARTITION", "BY") ? List(Expression) : [];
            over = new Over(partitionBy, [], null);
        }

        if (over.OrderBy.Count == 0 && TryTake("ORDER", "BY"))
        {
            over = over with { OrderBy = List(Ordering) };
        }

        if (TryParseFrameUnit() is { } unit)
        {
            over = over with { Frame = Frame(unit) };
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

    private Frame Frame(FrameUnit unit)
    {
        var isBetween = TryTake("BETWEEN");
        var start = Bound();
        if (isBetween && !TryTake("AND"))
        {
            throw Wrong();
        }

        var end = isBetween ? Bound() : new FrameBound(BoundKind.CurrentRow, null);
        if (!TryTake("EXCLUDE", "NO", "OTHERS") && Current.Is("EXCLUDE"))
        {
            throw Missing("EXCLUDE");
        }

        if (start.Kind == BoundKind.UnboundedFollowing || end.Kind == BoundKind.UnboundedPreceding || start.Kind > end.Kind)
        {
            throw Rejected(SqlError.WindowingError, "the frame of a window ends before it starts");
        }

        return new Frame(unit, start, end);
    }

    private FrameBound Bound()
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

        var offset = Tighter(Binding.And);
        if (TryTake("PRECEDING"))
        {
            return new FrameBound(BoundKind.Preceding, offset);
        }

        Expect("FOLLOWING");
        return new FrameBound(BoundKind.Following, offset);
    }
}
