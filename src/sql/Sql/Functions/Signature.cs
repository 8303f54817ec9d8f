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

    public bool Equals(LambdaType? other) =>
        other is not null && Parameters.SequenceEqual(other.Parameters) && Result == other.Result;

    public override int GetHashCode() => Parameters.Count;
}

/// <summary>
/// The parameter and result types of a function, written as <c>items ARRAY&lt;T&gt;, item T -> BOOLEAN</c>. Parameter
/// names are in lower case, and are optional. Three dots after the last parameter make it variadic. ORDERED stands for
/// any sortable type; strings are accepted for its dates and times.
/// </summary>
internal sealed record Signature(
    IReadOnlyList<string> Names, IReadOnlyList<SqlType> Parameters, SqlType Result, bool IsVariadic)
{
    // The distances that rank overloads. The overload with the lowest sum wins.
    private const int ExactDistance = 0;
    private const int NullDistance = 1;
    private const int TypeVariableDistance = 1;
    private const int AnyDistance = 2;
    private const int CastDistance = 10;
    private const int CastToDoubleDistance = 15;
    private const int VariadicDistance = 100;

    private static readonly Dictionary<string, SqlType> Variables =
        new[] { "T", "U", "K", "V", "S", "ANY", "ORDERED", "DECIMAL" }.ToDictionary(
            name => name, name => (SqlType)new AnyType(name));

    public static Signature Parse(string text)
    {
        if (text.Split("->", StringSplitOptions.TrimEntries) is not [var parameters, var result])
        {
            throw new ArgumentException(text);
        }

        var isVariadic = parameters.EndsWith("...", StringComparison.Ordinal);
        var named = SplitParameters(parameters.TrimEnd('.')).Select(SplitNameAndType).ToList();
        return new Signature(
            [.. named.Select(entry => entry.Name)],
            [.. named.Select(entry => ParseType(entry.Type))],
            ParseType(result),
            isVariadic);
    }

    /// <summary>Matches arguments with the parameters.</summary>
    /// <param name="arguments">The argument types. A null element stands for the untyped literal NULL.</param>
    /// <param name="bound">Receives the type that each type variable is bound to.</param>
    /// <returns>A distance that is lower for a closer match; null if the arguments do not match.</returns>
    public int? Match(IReadOnlyList<SqlType?> arguments, out Dictionary<string, SqlType> bound)
    {
        bound = [];
        var hasWrongCount = IsVariadic ? arguments.Count < Parameters.Count - 1 : arguments.Count != Parameters.Count;
        if (hasWrongCount)
        {
            return null;
        }

        var distance = IsVariadic ? VariadicDistance : ExactDistance;
        for (var i = 0; i < arguments.Count; i++)
        {
            if (MatchArgument(ParameterAt(i), arguments[i], bound) is not { } argumentDistance)
            {
                return null;
            }

            distance += argumentDistance;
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

    /// <summary>
    /// Formats the signature for users: <c>SLICE(items ARRAY&lt;T&gt;, from INTEGER, to INTEGER)</c>.
    /// </summary>
    public string Format(string function)
    {
        var parameters = Parameters.Select(FormatParameter);
        var ellipsis = IsVariadic ? "..." : "";
        return $"{function}({string.Join(", ", parameters)}{ellipsis})";
    }

    private string FormatParameter(SqlType type, int index) =>
        Names[index].Length == 0 ? type.ToString() : $"{Names[index]} {type}";

    private static int? MatchArgument(SqlType parameter, SqlType? argument, Dictionary<string, SqlType> bound)
    {
        switch (parameter)
        {
            case AnyType when argument is null:
                return NullDistance;
            case AnyType { Name: "ANY" }:
                return AnyDistance;
            case AnyType { Name: "DECIMAL" }:
                if (argument is not DecimalType)
                {
                    return null;
                }

                bound.TryAdd("DECIMAL", argument);
                return ExactDistance;
            case AnyType { Name: "ORDERED" } when argument is ArrayType or MapType or StructType
                || argument == SqlType.Boolean:
                return null;
            case AnyType variable:
                return TryBindVariable(variable.Name, argument!, bound) ? TypeVariableDistance : null;
            case LambdaType:
                return argument is LambdaType ? ExactDistance : null;
            case ArrayType array when argument is ArrayType argumentArray:
                return MatchArgument(array.Item, argumentArray.Item, bound);
            case MapType map when argument is MapType argumentMap:
                var keyDistance = MatchArgument(map.Key, argumentMap.Key, bound);
                var valueDistance = MatchArgument(map.Value, argumentMap.Value, bound);
                if (keyDistance is null || valueDistance is null)
                {
                    return null;
                }

                return keyDistance + valueDistance;
            default:
                return MatchConcreteType(parameter, argument);
        }
    }

    private static int? MatchConcreteType(SqlType parameter, SqlType? argument)
    {
        if (argument is null)
        {
            return NullDistance;
        }

        if (parameter == argument)
        {
            return ExactDistance;
        }

        if (!Casts.IsImplicit(argument, parameter))
        {
            return null;
        }

        return parameter == SqlType.Double ? CastToDoubleDistance : CastDistance;
    }

    /// <summary>
    /// A variable that is already bound is widened to the type that it has in common with the argument.
    /// </summary>
    private static bool TryBindVariable(string name, SqlType argument, Dictionary<string, SqlType> bound)
    {
        if (bound.TryAdd(name, argument))
        {
            return true;
        }

        var previous = bound[name];
        var common = Casts.Common(previous, argument);
        if (common is null && name == "ORDERED")
        {
            common = FindTemporalTypeForText(previous, argument) ?? FindTemporalTypeForText(argument, previous);
        }

        if (common is null)
        {
            return false;
        }

        bound[name] = common;
        return true;
    }

    private static SqlType? FindTemporalTypeForText(SqlType time, SqlType text)
    {
        var isTemporal = time == SqlType.Date || time == SqlType.Time || time == SqlType.Timestamp;
        return isTemporal && text == SqlType.String ? time : null;
    }

    private static IEnumerable<string> SplitParameters(string text)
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
                    // The arrow of a lambda type is not a closing bracket.
                    '>' when text[i - 1] == '=' => 0,
                    '>' or ')' => -1,
                    _ => 0,
                };
            }
        }
    }

    private static (string Name, string Type) SplitNameAndType(string text)
    {
        var space = text.IndexOf(' ', StringComparison.Ordinal);
        var hasName = char.IsAsciiLetterLower(text[0]) && space > 0;
        return hasName ? (text[..space], text[(space + 1)..]) : ("", text);
    }

    private static SqlType ParseType(string text)
    {
        var arrow = text.IndexOf("=>", StringComparison.Ordinal);
        if (arrow > 0)
        {
            var parameters = text[1..text.LastIndexOf(')', arrow)];
            var result = text[(arrow + 2)..].Trim();
            return new LambdaType([.. SplitParameters(parameters).Select(ParseType)], ParseType(result));
        }

        return new TypeReader(text, Variables).Read();
    }

    private sealed class TypeReader(string text, IReadOnlyDictionary<string, SqlType> types) : Reader(text, types)
    {
        /// <remarks>In a signature, DECIMAL without precision and scale matches any decimal type.</remarks>
        public SqlType Read() => Current.Is("DECIMAL") && !Peek().Is("(") ? Variables["DECIMAL"] : ReadType();
    }
}
