using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>One call of a function in a statement.</summary>
/// <param name="Types">The types of the arguments that the function gets.</param>
internal sealed record PgCall(PgContext Context, IReadOnlyList<SqlType> Types, SqlType Result)
{
    public TimeZoneInfo Zone => Context.Session.Zone;
}

/// <summary>One overload of a function or operator.</summary>
internal sealed record PgForm(SqlType[] Parameters, bool IsVariadic, SqlType Result, bool IsTable, Func<PgCall, object?[], object?> Body)
{
    public bool AcceptsNull { get; init; }

    public bool IsVolatile { get; init; }

    public Func<IReadOnlyList<SqlType>, SqlType>? ResultOf { get; init; }
}

/// <summary>The scalar functions and operators of PostgreSQL's dialect. They are made when the first statement needs one.</summary>
/// <remarks>
/// A signature is written as <c>lpad(text, int4) text</c>, with <c>|</c> between several names of a function. <c>anyelement</c> and
/// <c>anyarray</c> stand for one type and its array, and <c>any</c> and <c>anynonarray</c> for each argument's own. Three dots make the last
/// parameter variadic. After <c>setof</c>, the body returns an <c>IEnumerable&lt;object?&gt;</c>. A result such as <c>a:text b:oid</c> is a
/// row with these fields.
/// </remarks>
internal sealed class PgFunctions
{
    private static readonly SqlType Any = new AnyType("any"), Single = new AnyType("anynonarray");
    private static readonly SqlType Element = new AnyType("anyelement"), Elements = new AnyType("anyarray");

    private static readonly Lazy<PgFunctions> Instance = new(Create);

    private readonly Dictionary<string, List<PgForm>> _byName = [];

    public static PgFunctions All => Instance.Value;

    public IEnumerable<(string Name, PgForm Form)> Forms => _byName.SelectMany(named => named.Value.Select(form => (named.Key, form)));

    public bool Has(string name) => _byName.ContainsKey(name);

    public bool IsTable(string name) => _byName.TryGetValue(name, out var forms) && forms[0].IsTable;

    /// <param name="takesNull">Whether the body is called with null arguments. If not, a null argument makes the result null.</param>
    /// <param name="isVolatile">Whether two calls with the same arguments in one statement may differ.</param>
    /// <param name="result">Computes the type of the result from those of the arguments, where the signature cannot say it.</param>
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
            var row = new StructType(
                [.. returns.Where(word => word != "setof").Select(field => field.Split(':')).Select(parts => (parts[0], TypeOf(parts[1])))]);
            result = _ => row;
        }

        var form = new PgForm(
            [.. parameters.TrimEnd('.').Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(TypeOf)],
            parameters.EndsWith('.'),
            result is null ? TypeOf(returns[^1]) : Any,
            returns is ["setof", ..],
            body)
        { AcceptsNull = takesNull, IsVolatile = isVolatile, ResultOf = result };
        foreach (var name in char.IsAsciiLetter(signature[0]) ? signature[..open].ToUpperInvariant().Split('|') : [signature[..open]])
        {
            _byName[name] = [.. _byName.GetValueOrDefault(name) ?? [], form];
        }
    }

    public void Add<T>(string signature, Func<T, object?> body) => Define(signature, (_, values) => body((T)values[0]!));

    public void Add<T1, T2>(string signature, Func<T1, T2, object?> body) => Define(signature, (_, values) => body((T1)values[0]!, (T2)values[1]!));

    public void Add<T1, T2, T3>(string signature, Func<T1, T2, T3, object?> body) =>
        Define(signature, (_, values) => body((T1)values[0]!, (T2)values[1]!, (T3)values[2]!));

    public void Add<T1, T2, T3, T4>(string signature, Func<T1, T2, T3, T4, object?> body) =>
        Define(signature, (_, values) => body((T1)values[0]!, (T2)values[1]!, (T3)values[2]!, (T4)values[3]!));

    /// <summary>Finds the overload that needs the fewest casts. Of equal ones, the first that was defined wins.</summary>
    /// <remarks>The calls of the returned overload reserve their memory.</remarks>
    /// <param name="arguments">Their types; null for an untyped literal or parameter.</param>
    /// <returns>The overload, the types that the arguments must be cast to and that of the result; null if none fits.</returns>
    public (PgForm Form, SqlType[] Parameters, SqlType Result)? Find(string name, SqlType?[] arguments)
    {
        // An untyped operand of a binary operator prefers the type of the other operand.
        var operandType = !char.IsAsciiLetter(name[0]) && arguments is [_, _] ? arguments[0] ?? arguments[1] : null;
        var best = default((PgForm, SqlType[], SqlType)?);
        var lowestCost = int.MaxValue;
        foreach (var form in _byName.GetValueOrDefault(name) ?? [])
        {
            if (form.IsVariadic ? arguments.Length < form.Parameters.Length - 1 : arguments.Length != form.Parameters.Length)
            {
                continue;
            }

            var declared = arguments.Select((_, index) => form.Parameters[Math.Min(index, form.Parameters.Length - 1)]).ToArray();
            if (ElementOf(declared, arguments) is not { } element)
            {
                continue;
            }

            SqlType Bound(SqlType type, SqlType? given) =>
                type == Any || type == Single ? given ?? SqlType.String
                    : type == Element ? element
                    : type == Elements ? new ArrayType(element)
                    : type;
            var types = declared.Zip(arguments, Bound).ToArray();
            var costs = types.Select((type, index) => CostOf(arguments[index], type, operandType) + (declared[index] is AnyType ? 20 : 0)).ToList();
            if (!costs.Contains(null) && costs.Sum() is { } cost && cost < lowestCost)
            {
                best = (form, types, form.ResultOf?.Invoke(types) ?? Bound(form.Result, null));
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

    private static PgFunctions Create()
    {
        var all = new PgFunctions();
        PgArrayFunctions.AddTo(all);
        PgBytesFunctions.AddTo(all);
        PgInputFunctions.AddTo(all);
        PgJsonFunctions.AddTo(all);
        PgNumberFunctions.AddTo(all);
        PgPatternFunctions.AddTo(all);
        PgTextFunctions.AddTo(all);
        PgTimeFunctions.AddTo(all);
        PgTimeOperators.AddTo(all);
        PgSets.AddTo(all);
        PgSessionFunctions.AddTo(all);
        Catalogs.CatalogFunctions.AddTo(all);
        Catalogs.AbsentFunctions.AddTo(all);
        return all;
    }

    private static SqlType TypeOf(string name) => name switch
    {
        "any" => Any,
        "anynonarray" => Single,
        "anyelement" => Element,
        "anyarray" => Elements,
        [.. var item, '[', ']'] => new ArrayType(TypeOf(item)),
        _ => PgTypes.Find(name) ?? throw new InvalidOperationException($"A signature has the unknown type {name}."),
    };

    /// <summary>The type that <c>anyelement</c> stands for in a call; null if the arguments agree on none.</summary>
    private static SqlType? ElementOf(SqlType[] parameters, SqlType?[] arguments)
    {
        SqlType? element = null;
        foreach (var (parameter, argument) in parameters.Zip(arguments))
        {
            if (parameter == Single && argument is ArrayType)
            {
                return null;
            }

            if (argument is null || (parameter != Element && parameter != Elements))
            {
                continue;
            }

            var candidate = parameter == Element ? argument : PgTypes.ItemOf(argument);
            element = candidate is null ? null : PgCasts.Common(element, candidate);
            if (element is null)
            {
                return null;
            }
        }

        return element is DecimalType ? PgTypes.Numeric : element ?? SqlType.String;
    }

    /// <summary>As in PostgreSQL, a cast prefers the widest type of a kind, and a literal prefers text.</summary>
    /// <returns>Null if the argument needs a cast that has to be written out.</returns>
    private static int? CostOf(SqlType? argument, SqlType parameter, SqlType? operandType)
    {
        var isPreferred = parameter == SqlType.String || parameter == SqlType.Double || parameter == PgTypes.TimestampTz || parameter == PgTypes.Oid;
        return argument switch
        {
            null when parameter == operandType => 0,
            null when parameter == SqlType.String => 25,
            null when parameter == PgTypes.Name => 30,
            null => isPreferred ? 50 : 55,
            _ when argument == parameter || (argument is DecimalType && parameter is DecimalType) => 0,
            _ when PgCasts.IsImplicit(argument, parameter) => isPreferred ? 1000 : 1010 + PgTypes.RankOf(parameter),
            _ => null,
        };
    }
}
