namespace Milena.Sql.Parsing;

/// <summary>A parsed expression.</summary>
internal closed record Expression
{
    /// <summary>The direct subexpressions.</summary>
    public virtual IEnumerable<Expression> Parts => [];

    /// <summary>This expression and all its subexpressions, at any depth.</summary>
    public IEnumerable<Expression> All
    {
        get
        {
            StatementBudget.Step();
            return Parts.SelectMany(part => part.All).Prepend(this);
        }
    }
}

/// <param name="Value">A string, an integer, a decimal, a double or a Boolean; null for NULL.</param>
internal sealed record Literal(object? Value) : Expression;

/// <param name="Source">Null if the name is unqualified.</param>
internal sealed record ColumnReference(string? Source, string Name) : Expression
{
    /// <summary>
    /// Whether the whole reference was written in double quotes, which suggests that the user meant a string literal.
    /// Affects only error messages.
    /// </summary>
    public bool IsInDoubleQuotes { get; init; }

    public bool Equals(ColumnReference? other) => other is not null && Source == other.Source && Name == other.Name;

    public override int GetHashCode() => HashCode.Combine(Source, Name);

    public override string ToString() => Source is null ? Name : $"{Source}.{Name}";
}

internal sealed record Unary(string Operator, Expression Operand) : Expression
{
    public override IEnumerable<Expression> Parts => [Operand];
}

/// <summary>Arithmetic, comparison, AND, OR, and string concatenation.</summary>
internal sealed record Binary(string Operator, Expression Left, Expression Right) : Expression
{
    public override IEnumerable<Expression> Parts => [Left, Right];
}

internal sealed record Between(Expression Value, Expression Low, Expression High) : Expression
{
    public override IEnumerable<Expression> Parts => [Value, Low, High];
}

internal sealed record In(Expression Value, IReadOnlyList<Expression> Values) : Expression
{
    public override IEnumerable<Expression> Parts => [Value, .. Values];
}

internal sealed record Like(Expression Value, Expression Pattern, char? Escape) : Expression
{
    public override IEnumerable<Expression> Parts => [Value, Pattern];
}

internal sealed record IsNull(Expression Value) : Expression
{
    public override IEnumerable<Expression> Parts => [Value];
}

/// <param name="Value">The operand of a simple CASE; null for a searched CASE, where each WHEN is a condition.</param>
internal sealed record Case(
    Expression? Value, IReadOnlyList<(Expression When, Expression Then)> Cases, Expression? Else) : Expression
{
    public override IEnumerable<Expression> Parts
    {
        get
        {
            Expression[] operand = Value is null ? [] : [Value];
            Expression[] fallback = Else is null ? [] : [Else];
            return [.. operand, .. Cases.SelectMany(entry => new[] { entry.When, entry.Then }), .. fallback];
        }
    }
}

internal sealed record Cast(Expression Value, SqlType Type) : Expression
{
    /// <summary>The number in <c>varchar(10)</c> or <c>timestamp(3)</c>.</summary>
    public int? Modifier { get; init; }

    public override IEnumerable<Expression> Parts => [Value];
}

internal sealed record Call(string Name, IReadOnlyList<Expression> Arguments) : Expression
{
    /// <summary>Whether an aggregate function gets each value once.</summary>
    public bool IsDistinct { get; init; }

    /// <summary>The condition that rows must satisfy to be aggregated.</summary>
    public Expression? Filter { get; init; }

    /// <summary>The order in which an aggregate function gets its rows.</summary>
    public IReadOnlyList<Ordering> OrderBy { get; init; } = [];

    /// <summary>Whether <see cref="OrderBy"/> was written as WITHIN GROUP.</summary>
    public bool IsWithinGroup { get; init; }

    /// <summary>Null unless this is the call of a window function.</summary>
    public Over? Over { get; init; }

    public override IEnumerable<Expression> Parts
    {
        get
        {
            if (Filter is null && Over is null && OrderBy.Count == 0)
            {
                return Arguments;
            }

            Expression[] filter = Filter is null ? [] : [Filter];
            var windowParts = Over?.Parts ?? [];
            return [.. Arguments, .. OrderBy.Select(ordering => ordering.Value), .. filter, .. windowParts];
        }
    }
}

/// <summary>The argument of COUNT(*).</summary>
internal sealed record Star : Expression;

internal sealed record Lambda(IReadOnlyList<string> Parameters, Expression Body) : Expression
{
    public override IEnumerable<Expression> Parts => [Body];
}

internal sealed record Subscript(Expression Value, Expression Index) : Expression
{
    public override IEnumerable<Expression> Parts => [Value, Index];
}

internal sealed record Field(Expression Value, string Name) : Expression
{
    public override IEnumerable<Expression> Parts => [Value];
}

internal sealed record ArrayOf(IReadOnlyList<Expression> Items) : Expression
{
    public override IEnumerable<Expression> Parts => Items;
}

internal sealed record MapOf(IReadOnlyList<(Expression Key, Expression Value)> Entries) : Expression
{
    public override IEnumerable<Expression> Parts => Entries.SelectMany(entry => new[] { entry.Key, entry.Value });
}

internal sealed record StructOf(IReadOnlyList<(string Name, Expression Value)> Fields) : Expression
{
    public override IEnumerable<Expression> Parts => Fields.Select(entry => entry.Value);
}
