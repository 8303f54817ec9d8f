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

        return TryTake("OVER") ? call with { Over = Current.Is("(") ? Window() : WindowNamed(Name()) } : call;
    }

    private Call Arguments(string name)
    {
        var isDistinct = !TryTake("ALL") && TryTake("DISTINCT");
        var arguments = Current.Is(")") ? [] : TryTake("*") ? [new Star()] : List(Expression);
        return Current.Is("=>") || Current.Is(":=")
            ? throw Missing($"a named argument of {name.ToLowerInvariant()}")
            : new Call(name, arguments) { IsDistinct = isDistinct, OrderBy = TryTake("ORDER", "BY") ? List(Ordering) : [] };
    }

    private Call Extract()
    {
        var field = Current.Kind == TokenKind.Text ? Take().Text : Label();
        Expect("FROM");
        return new Call("EXTRACT", [new Literal(field), Expression()]);
    }

    private Call Position()
    {
        var wanted = Tighter(Binding.Like);
        Expect("IN");
        return new Call("POSITION", [Expression(), wanted]);
    }

    private Call Trim()
    {
        var name = TryTake("LEADING") ? "LTRIM" : TryTake("TRAILING") ? "RTRIM" : "BTRIM";
        TryTake("BOTH");
        var first = Current.Is("FROM") ? [] : List(Expression);
        return new Call(name, TryTake("FROM") ? [.. List(Expression), .. first] : first);
    }

    /// <summary>Reads arguments with commas, or with PLACING, FROM and FOR between them.</summary>
    private List<Expression> WithKeywords()
    {
        var arguments = List(Expression);
        arguments.AddRange(TryTake("PLACING") ? [Expression()] : []);
        var from = TryTake("FROM") ? Expression() : null;
        var count = TryTake("FOR") ? Expression() : null;
        // FROM may also follow FOR. With FOR alone, the start is 1.
        from ??= TryTake("FROM") ? Expression() : null;
        from ??= count is null ? null : new Literal(1);
        return [.. arguments, .. new[] { from, count }.OfType<Expression>()];
    }

    /// <summary>Reads arguments that may be named, as in <c>days => 3</c>. Those that are left out are 0.</summary>
    private Expression[] ByNames(string[] names)
    {
        var arguments = Array.ConvertAll(names, _ => (Expression)new Literal(0));
        for (var count = 0; count == 0 ? !Current.Is(")") : TryTake(","); count++)
        {
            var isNamed = Peek().Is("=>") || Peek().Is(":=");
            var index = isNamed ? Array.IndexOf(names, Label()) : count;
            At += isNamed ? 1 : 0;
            if (index < 0 || index >= names.Length)
            {
                throw Wrong();
            }

            arguments[index] = Expression();
        }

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
                var start = At++;
                List(DefineWindow);
                var end = At;
                At = resumeAt;
                return (start, end);
            }

            At = Math.Min((Current.Is("(") ? ClosingOf(At) : At) + 1, Tokens.Count - 1);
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
        var over = IsName && Current is not { Kind: TokenKind.Word, Text: "PARTITION" or "ROWS" or "RANGE" or "GROUPS" }
            ? WindowNamed(Name())
            : new Over(TryTake("PARTITION", "BY") ? List(Expression) : [], [], null);
        over = over.OrderBy.Count == 0 && TryTake("ORDER", "BY") ? over with { OrderBy = List(Ordering) } : over;
        FrameUnit? unit = TryTake("ROWS") ? FrameUnit.Rows : TryTake("RANGE") ? FrameUnit.Range : TryTake("GROUPS") ? FrameUnit.Groups : null;
        over = unit is null ? over : over with { Frame = Frame(unit.Value) };
        Expect(")");
        return over;
    }

    private Frame Frame(FrameUnit unit)
    {
        var isBetween = TryTake("BETWEEN");
        var start = Bound();
        var end = !isBetween ? new FrameBound(BoundKind.CurrentRow, null) : TryTake("AND") ? Bound() : throw Wrong();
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
        BoundKind? kind = TryTake("UNBOUNDED", "PRECEDING") ? BoundKind.UnboundedPreceding
            : TryTake("UNBOUNDED", "FOLLOWING") ? BoundKind.UnboundedFollowing
            : TryTake("CURRENT", "ROW") ? BoundKind.CurrentRow
            : null;
        if (kind is not null)
        {
            return new FrameBound(kind.Value, null);
        }

        var offset = Tighter(Binding.And);
        var isPreceding = Current.Is("PRECEDING");
        Expect(isPreceding ? "PRECEDING" : "FOLLOWING");
        return new FrameBound(isPreceding ? BoundKind.Preceding : BoundKind.Following, offset);
    }
}
