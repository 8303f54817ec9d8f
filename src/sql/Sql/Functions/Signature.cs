using Milena.Sql.Parsing;

namespace Milena.Sql.Functions;

/// <summary>A type variable in a signature. It stands for the same type wherever it occurs.</summary>
internal sealed record AnyType(string Name) : SqlType
{
    protected override string Text => Name;
}

/// <summary>The type of a lambda argument.</summary>
internal sealed record LambdaType(IReadOnlyList<SqlType> Parameters, SqlType Result) : SqlType
{
    protected override string Text => $"({string.Join(", ", Parameters)}) => {Result}";

    public bool Equals(LambdaType? other) => other is not null && Parameters.SequenceEqual(other.Parameters) && Result == other.Result;

    public override int GetHashCode() => Parameters.Count;
}

/// <summary>
/// The parameter and result types of a function, written as <c>items ARRAY&lt;T&gt;, item T -> BOOLEAN</c>. Parameter names are in lower
/// case, and are optional. Three dots after the last parameter make it variadic. ORDERED stands for any sortable type; strings are accepted
/// for its dates and times.
/// </summary>
internal sealed record Signature(IReadOnlyList<string> Names, IReadOnlyList<SqlType> Parameters, SqlType Result, bool IsVariadic)
{
    private static readonly Dictionary<string, SqlType> Variables =
        new[] { "T", "U", "K", "V", "S", "ANY", "ORDERED", "DECIMAL" }.ToDictionary(name => name, name => (SqlType)new AnyType(name));

    public static Signature Parse(string text)
    {
        var (parameters, result) = text.Split("->") is [var before, var after] ? (before.Trim(), after.Trim()) : throw new ArgumentException(text);
        var isVariadic = parameters.EndsWith("...", StringComparison.Ordinal);
        var named = Split(parameters.TrimEnd('.')).Select(NameAndType).ToList();
        return new Signature([.. named.Select(entry => entry.Name)], [.. named.Select(entry => TypeOf(entry.Type))], TypeOf(result), isVariadic);
    }

    /// <summary>Matches arguments with the parameters.</summary>
    /// <param name="arguments">Null for NULL.</param>
    /// <param name="bound">The types that variables stand for.</param>
    /// <returns>A distance that is lower for a closer match; null if the arguments do not match.</returns>
    public int? Match(IReadOnlyList<SqlType?> arguments, out Dictionary<string, SqlType> bound)
    {
        bound = [];
        if (IsVariadic ? arguments.Count < Parameters.Count - 1 : arguments.Count != Parameters.Count)
        {
            return null;
        }

        var distance = IsVariadic ? 100 : 0;
        for (var i = 0; i < arguments.Count; i++)
        {
            if (Match(ParameterAt(i), arguments[i], bound) is not { } one)
            {
                return null;
            }

            distance += one;
        }

        return distance;
    }

    public SqlType ParameterAt(int index) => Parameters[Math.Min(index, Parameters.Count - 1)];

    /// <summary>Replaces the variables in a type with the types that they are bound to.</summary>
    public static SqlType Bind(SqlType type, Dictionary<string, SqlType> bound) => type switch
    {
        AnyType any => bound.GetValueOrDefault(any.Name) ?? SqlType.String,
        ArrayType array => new ArrayType(Bind(array.Item, bound)),
        MapType map => new MapType(Bind(map.Key, bound), Bind(map.Value, bound)),
        StructType fields => new StructType([.. fields.Fields.Select(field => (field.Name, Bind(field.Type, bound)))]),
        _ => type,
    };

    /// <summary>As users read it: <c>SLICE(items ARRAY&lt;T&gt;, from INTEGER, to INTEGER)</c>.</summary>
    public string TextOf(string function) =>
        $"{function}({string.Join(", ", Parameters.Select((type, index) => Names[index].Length == 0 ? type.ToString() : $"{Names[index]} {type}"))}"
            + $"{(IsVariadic ? "..." : "")})";

    private static int? Match(SqlType parameter, SqlType? argument, Dictionary<string, SqlType> bound)
    {
        switch (parameter)
        {
            case AnyType when argument is null:
                return 1;
            case AnyType { Name: "ANY" }:
                return 2;
            case AnyType { Name: "DECIMAL" }:
                if (argument is not DecimalType)
                {
                    return null;
                }

                bound.TryAdd("DECIMAL", argument);
                return 0;
            case AnyType { Name: "ORDERED" } when argument is ArrayType or MapType or StructType || argument == SqlType.Boolean:
                return null;
            case AnyType any:
                if (bound.TryAdd(any.Name, argument!))
                {
                    return 1;
                }

                if ((Casts.Common(bound[any.Name], argument)
                    ?? (any.Name == "ORDERED" ? TimeOf(bound[any.Name], argument!) ?? TimeOf(argument!, bound[any.Name]) : null)) is not { } common)
                {
                    return null;
                }

                bound[any.Name] = common;
                return 1;
            case LambdaType:
                return argument is LambdaType ? 0 : null;
            case ArrayType array when argument is ArrayType given:
                return Match(array.Item, given.Item, bound);
            case MapType map when argument is MapType given:
                return Match(map.Key, given.Key, bound) + Match(map.Value, given.Value, bound);
            default:
                return argument is null ? 1
                    : parameter == argument ? 0
                    : Casts.IsImplicit(argument, parameter) ? 10 + (parameter == SqlType.Double ? 5 : 0)
                    : null;
        }
    }

    private static SqlType? TimeOf(SqlType time, SqlType text) =>
        text == SqlType.String && (time == SqlType.Date || time == SqlType.Time || time == SqlType.Timestamp) ? time : null;

    private static IEnumerable<string> Split(string text)
    {
        if (text.Length == 0)
        {
            yield break;
        }

        var depth = 0;
        var start = 0;
        for (var i = 0; i <= text.Length; i++)
        {
            if (i == text.Length || (text[i] == ',' && depth == 0))
            {
                yield return text[start..i].Trim();
                start = i + 1;
            }
            else
            {
                depth += text[i] switch
                {
                    '<' or '(' => 1,
                    '>' when text[i - 1] == '=' => 0,
                    '>' or ')' => -1,
                    _ => 0,
                };
            }
        }
    }

    private static (string Name, string Type) NameAndType(string text) =>
        char.IsAsciiLetterLower(text[0]) && text.IndexOf(' ', StringComparison.Ordinal) is > 0 and var space
            ? (text[..space], text[(space + 1)..])
            : ("", text);

    private static SqlType TypeOf(string text)
    {
        if (text.IndexOf("=>", StringComparison.Ordinal) is > 0 and var arrow)
        {
            return new LambdaType([.. Split(text[1..text.LastIndexOf(')', arrow)]).Select(TypeOf)], TypeOf(text[(arrow + 2)..].Trim()));
        }

        return new TypeReader(text, Variables).Read();
    }

    private sealed class TypeReader(string text, IReadOnlyDictionary<string, SqlType> types) : Reader(text, types)
    {
        /// <remarks>DECIMAL alone is any decimal here.</remarks>
        public SqlType Read() => Current.Is("DECIMAL") && !Peek().Is("(") ? Variables["DECIMAL"] : Type();
    }
}
