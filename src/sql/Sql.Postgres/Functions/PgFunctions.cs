using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>One call of a function in a statement.</summary>
/// <param name="Types">The types of the arguments as they are passed to the function.</param>
internal sealed record PgCall(PgContext Context, IReadOnlyList<SqlType> Types, SqlType Result)
{
    public TimeZoneInfo Zone => Context.Session.Zone;
}

/// <summary>One overload of a function or operator.</summary>
/// <param name="IsTable">Whether the function returns a set of rows.</param>
internal sealed record PgForm(
    SqlType[] Parameters, bool IsVariadic, SqlType Result, bool IsTable, Func<PgCall, object?[], object?> Body)
{
    public bool AcceptsNull { get; init; }

    public bool IsVolatile { get; init; }

    /// <summary>Computes the result type from the argument types; null if the signature determines it.</summary>
    public Func<IReadOnlyList<SqlType>, SqlType>? ResultOf { get; init; }
}

/// <summary>
/// The registry of scalar functions and operators of the PostgreSQL dialect. It is built on first use.
/// </summary>
/// <remarks>
/// A signature is written as <c>lpad(text, int4) text</c>, with these conventions:
/// <list type="bullet">
/// <item><c>|</c> separates alternative names of a function.</item>
/// <item>Within one call, <c>anyelement</c> is a single type and <c>anyarray</c> is an array of that type.</item>
/// <item><c>any</c> and <c>anynonarray</c> take on the type of each argument independently.</item>
/// <item><c>...</c> makes the last parameter variadic.</item>
/// <item>If the result is marked <c>setof</c>, the body returns an <c>IEnumerable&lt;object?&gt;</c>.</item>
/// <item>A result such as <c>a:text b:oid</c> is a row with those fields.</item>
/// </list>
/// </remarks>
internal sealed class PgFunctions
{
    // Overload resolution sums these costs over the arguments and picks the cheapest overload. An exact match costs 0.
    private const int PolymorphicCost = 20;
    private const int LiteralAsTextCost = 25;
    private const int LiteralAsNameCost = 30;
    private const int LiteralAsPreferredTypeCost = 50;
    private const int LiteralAsOtherTypeCost = 55;
    private const int CastToPreferredTypeCost = 1000;
    private const int CastToOtherTypeCost = 1010;

    private static readonly SqlType Any = new AnyType("any");
    private static readonly SqlType AnyNonArray = new AnyType("anynonarray");
    private static readonly SqlType AnyElement = new AnyType("anyelement");
    private static readonly SqlType AnyArray = new AnyType("anyarray");

    private static readonly Lazy<PgFunctions> Instance = new(CreateWithBuiltIns);

    private readonly Dictionary<string, List<PgForm>> _byName = [];

    public static PgFunctions All => Instance.Value;

    public IEnumerable<(string Name, PgForm Form)> Forms =>
        _byName.SelectMany(named => named.Value.Select(form => (named.Key, form)));

    public bool Has(string name) => _byName.ContainsKey(name);

    public bool IsTable(string name) => _byName.TryGetValue(name, out var forms) && forms[0].IsTable;

    /// <param name="takesNull">
    /// Whether the body is called with null arguments. If not, a null argument makes the result null.
    /// </param>
    /// <param name="isVolatile">Whether two calls with the same arguments in one statement may differ.</param>
    /// <param name="result">
    /// Computes the result type from the argument types, if the signature cannot express it.
    /// </param>
    public void Define(
        string signature,
        Func<PgCall, object?[], object?> body,
        bool takesNull = false,
        bool isVolatile = false,
        Func<IReadOnlyList<SqlType>, SqlType>? result = null)
    {
        var open = signature.IndexOf('(', StringComparison.Ordinal);
        var close = signature.IndexOf(')', StringComparison.Ordinal);
        var parameters = signature[(open + 1)..close];
        var returns = signature[(close + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (returns[^1].Contains(':', StringComparison.Ordinal))
        {
            var fields = returns.Where(word => word != "setof").Select(field => field.Split(':'));
            var row = new StructType([.. fields.Select(parts => (parts[0], ParseType(parts[1])))]);
            result = _ => row;
        }

        var typeNames = parameters.TrimEnd('.')
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var form = new PgForm(
            Parameters: [.. typeNames.Select(ParseType)],
            IsVariadic: parameters.EndsWith('.'),
            Result: result is null ? ParseType(returns[^1]) : Any,
            IsTable: returns is ["setof", ..],
            body)
        { AcceptsNull = takesNull, IsVolatile = isVolatile, ResultOf = result };

        // In an operator, "|" is part of the name.
        var isOperator = !char.IsAsciiLetter(signature[0]);
        var names = isOperator ? [signature[..open]] : signature[..open].ToUpperInvariant().Split('|');
        foreach (var name in names)
        {
            _byName[name] = [.. _byName.GetValueOrDefault(name) ?? [], form];
        }
    }

    public void Add<T>(string signature, Func<T, object?> body) =>
        Define(signature, (_, values) => body((T)values[0]!));

    public void Add<T1, T2>(string signature, Func<T1, T2, object?> body) =>
        Define(signature, (_, values) => body((T1)values[0]!, (T2)values[1]!));

    public void Add<T1, T2, T3>(string signature, Func<T1, T2, T3, object?> body) =>
        Define(signature, (_, values) => body((T1)values[0]!, (T2)values[1]!, (T3)values[2]!));

    public void Add<T1, T2, T3, T4>(string signature, Func<T1, T2, T3, T4, object?> body) =>
        Define(signature, (_, values) => body((T1)values[0]!, (T2)values[1]!, (T3)values[2]!, (T4)values[3]!));

    /// <summary>
    /// Finds the overload whose argument conversions cost the least. On a tie, the overload defined first wins.
    /// </summary>
    /// <remarks>
    /// The returned overload's body is wrapped in a <see cref="CallGuard"/>, which reserves memory for each call.
    /// </remarks>
    /// <param name="arguments">The argument types; an entry is null for an untyped literal or parameter.</param>
    /// <returns>
    /// The overload, the types to cast the arguments to, and the result type; null if no overload matches.
    /// </returns>
    public (PgForm Form, SqlType[] Parameters, SqlType Result)? Find(string name, SqlType?[] arguments)
    {
        // An untyped operand of a binary operator prefers the type of the other operand.
        var isBinaryOperator = !char.IsAsciiLetter(name[0]) && arguments.Length == 2;
        var operandType = isBinaryOperator ? arguments[0] ?? arguments[1] : null;
        var best = default((PgForm, SqlType[], SqlType)?);
        var lowestCost = int.MaxValue;
        foreach (var form in _byName.GetValueOrDefault(name) ?? [])
        {
            if (!AcceptsArgumentCount(form, arguments.Length))
            {
                continue;
            }

            var declared = arguments.Select((_, index) => form.Parameters[Math.Min(index, form.Parameters.Length - 1)])
                .ToArray();
            if (InferElementType(declared, arguments) is not { } element)
            {
                continue;
            }

            var types = declared.Zip(arguments, (type, argument) => ResolvePolymorphicType(type, argument, element))
                .ToArray();
            if (GetOverloadCost(arguments, declared, types, operandType) is { } cost && cost < lowestCost)
            {
                var resultType = form.ResultOf?.Invoke(types)
                    ?? ResolvePolymorphicType(form.Result, argument: null, element);
                best = (form, types, resultType);
                lowestCost = cost;
            }
        }

        if (best is not var (chosen, parameters, result))
        {
            return null;
        }

        var guard = new CallGuard(PgGrowth.Of(name, parameters));
        Func<object?[], PgCall, object?> body = (values, call) => chosen.Body(call, values);
        return (chosen with { Body = (call, values) => guard.Call(values, call, body) }, parameters, result);
    }

    private static PgFunctions CreateWithBuiltIns()
    {
        var functions = new PgFunctions();
        PgArrayFunctions.AddTo(functions);
        PgBytesFunctions.AddTo(functions);
        PgInputFunctions.AddTo(functions);
        PgJsonFunctions.AddTo(functions);
        PgNumberFunctions.AddTo(functions);
        PgPatternFunctions.AddTo(functions);
        PgTextFunctions.AddTo(functions);
        PgTimeFunctions.AddTo(functions);
        PgTimeOperators.AddTo(functions);
        PgSets.AddTo(functions);
        PgSessionFunctions.AddTo(functions);
        Catalogs.CatalogFunctions.AddTo(functions);
        Catalogs.AbsentFunctions.AddTo(functions);
        return functions;
    }

    private static SqlType ParseType(string name) => name switch
    {
        "any" => Any,
        "anynonarray" => AnyNonArray,
        "anyelement" => AnyElement,
        "anyarray" => AnyArray,
        [.. var item, '[', ']'] => new ArrayType(ParseType(item)),
        _ => PgTypes.Find(name) ?? throw new InvalidOperationException($"A signature has the unknown type {name}."),
    };

    private static bool AcceptsArgumentCount(PgForm form, int count) =>
        form.IsVariadic ? count >= form.Parameters.Length - 1 : count == form.Parameters.Length;

    private static SqlType ResolvePolymorphicType(SqlType declared, SqlType? argument, SqlType element)
    {
        if (declared == Any || declared == AnyNonArray)
        {
            return argument ?? SqlType.String;
        }

        if (declared == AnyElement)
        {
            return element;
        }

        return declared == AnyArray ? new ArrayType(element) : declared;
    }

    /// <summary>
    /// Infers the type that <c>anyelement</c> stands for in a call; null if the arguments have no common type.
    /// </summary>
    private static SqlType? InferElementType(SqlType[] parameters, SqlType?[] arguments)
    {
        SqlType? element = null;
        foreach (var (parameter, argument) in parameters.Zip(arguments))
        {
            if (parameter == AnyNonArray && argument is ArrayType)
            {
                return null;
            }

            var usesElementType = parameter == AnyElement || parameter == AnyArray;
            if (argument is null || !usesElementType)
            {
                continue;
            }

            var candidate = parameter == AnyElement ? argument : PgTypes.ItemOf(argument);
            element = candidate is null ? null : PgCasts.FindCommonType(element, candidate);
            if (element is null)
            {
                return null;
            }
        }

        return element is DecimalType ? PgTypes.Numeric : element ?? SqlType.String;
    }

    /// <returns>Null if any argument needs an explicit cast.</returns>
    private static int? GetOverloadCost(
        SqlType?[] arguments, SqlType[] declared, SqlType[] resolved, SqlType? operandType)
    {
        var total = 0;
        for (var i = 0; i < arguments.Length; i++)
        {
            if (GetArgumentCost(arguments[i], resolved[i], operandType) is not { } cost)
            {
                return null;
            }

            total += cost;
            if (declared[i] is AnyType)
            {
                total += PolymorphicCost;
            }
        }

        return total;
    }

    /// <summary>As in PostgreSQL, a cast prefers the widest type of a kind, and a literal prefers text.</summary>
    /// <returns>Null if the argument needs an explicit cast.</returns>
    private static int? GetArgumentCost(SqlType? argument, SqlType parameter, SqlType? operandType)
    {
        if (argument is null)
        {
            return parameter == operandType ? 0 : GetLiteralCost(parameter);
        }

        var areBothDecimals = argument is DecimalType && parameter is DecimalType;
        if (argument == parameter || areBothDecimals)
        {
            return 0;
        }

        if (!PgCasts.IsImplicit(argument, parameter))
        {
            return null;
        }

        return IsPreferredType(parameter) ? CastToPreferredTypeCost : CastToOtherTypeCost + PgTypes.RankOf(parameter);
    }

    private static int GetLiteralCost(SqlType parameter)
    {
        if (parameter == SqlType.String)
        {
            return LiteralAsTextCost;
        }

        if (parameter == PgTypes.Name)
        {
            return LiteralAsNameCost;
        }

        return IsPreferredType(parameter) ? LiteralAsPreferredTypeCost : LiteralAsOtherTypeCost;
    }

    private static bool IsPreferredType(SqlType type) =>
        type == SqlType.String || type == SqlType.Double || type == PgTypes.TimestampTz || type == PgTypes.Oid;
}
