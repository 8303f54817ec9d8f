using Milena.Platform;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Limits;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.Postgres.PullQueries;
using Milena.Sql.Postgres.Types;
using Milena.Sql.PullQueries;
using Milena.Sql.Tests.PullQueries;
using Milena.Sql.Types;
using Milena.Support;

namespace Milena.Sql.Tests.Limits;

/// <summary>
/// Calls every function, operator and cast with large arguments, and verifies that its allocations stay within the
/// statement's memory budget.
/// </summary>
[Trait("Set", "Full")]
public sealed class FunctionMemoryTests
{
    /// <summary>Tolerance for small calls, for a statement's unreserved allowance, and for exception objects.</summary>
    private const long SlackBytes = 256 << 10;

    /// <summary>
    /// Measured allocations include garbage. The heap allows for garbage up to the size of the budget.
    /// </summary>
    private const int GarbageFactor = 2;

    private static readonly int ArgumentLength = TestProfile.IsNightly ? 40_000 : 16_000;
    private static readonly int MaxCalls = TestProfile.IsNightly ? 200 : 20;
    private static readonly SqlType Struct = new StructType([(new string('N', 200), SqlType.Integer)]);
    private static readonly SqlType[] AnyTypes =
        [SqlType.String, SqlType.Integer, new ArrayType(SqlType.String), new ArrayType(Struct)];

    private static readonly string[] Documents =
    [
        $"[{Repeat("1,")}1]", $"[{Repeat("{\"a\":[]},")}1]", $"[{Repeat("1e999,")}1]", $"\"{Repeat("a")}\"",
        $"{{{string.Join(',', Enumerable.Range(0, ArgumentLength / 8).Select(key => $"\"{key}\":1"))}}}",
    ];

    private static readonly string[] Texts =
    [
        Repeat("a,"), Repeat("\u0001€'"), Repeat("1 "), Repeat("%1$s"), Repeat(@"$0\&"), Repeat("a."),
        $"{{{Repeat("1,")}1}}",
        $"http://a/?{Repeat("a=1&")}", Documents[0], Documents[2], Documents[4], "", ",", "(.)", "(.)*", "g", "hex",
        "escape", "utf8", "UTC",
    ];

    private readonly PgContext _context = PlainSession.Of(new Catalog());
    private readonly Dictionary<SqlType, object?[]> _values = [];
    private readonly SortedDictionary<string, string> _budgetViolations = [];
    private int _rejections;

    [Fact]
    public void Functions_of_ksqlDB_reserve_what_they_allocate()
    {
        var catalog = FunctionCatalog.Standard;
        foreach (var (function, form) in catalog.Descriptions.SelectMany(
            function => function.Forms.Select(form => (function, form))))
        {
            foreach (var types in Bindings(any => form.Parameters.Select(type => Signature.Bind(type, Variables(any)))))
            {
                Measure(
                    function.Name,
                    types,
                    () => function.Kind == FunctionKind.Aggregate ? Aggregate(types) : Scalar(types));
            }

            Func<object?[], object?> Scalar(SqlType[] types)
            {
                var (found, _, result) = catalog.Find(function.Name, types, function.Kind);
                return values => found.Call(values, result);
            }

            Func<object?[], object?> Aggregate(SqlType[] types)
            {
                var call = new Call(
                    function.Name, [.. types.Select(type => new Literal(type == SqlType.Boolean ? true : 1000))]);
                var aggregate = catalog.FindAggregate(call, [.. types.Select(type => new Compiled(type, _ => null))]);
                return values => aggregate.Finish(aggregate.Add(aggregate.Initial, values));
            }
        }

        AssertWithinBudget();
    }

    [Fact]
    public void Counting_distinct_structs_reserves_for_the_names_of_their_fields()
    {
        var type = new ArrayType(new StructType([(new string('N', 2000), SqlType.Integer)]));
        var aggregate = FunctionCatalog.Standard.FindAggregate(
            new Call("COUNT_DISTINCT", [new Literal(1)]), [new Compiled(type, _ => null)]);
        var maxBytes = 256L * ArgumentLength;
        Assert.InRange(
            MeasureAllocatedBytes(row => aggregate.Add(aggregate.Initial, row), [GetOrCreateValues(type)[0]], maxBytes),
            0,
            GarbageFactor * maxBytes);
        Assert.Equal(1, _rejections);
    }

    [Fact]
    public void Functions_and_operators_of_PostgreSQL_reserve_what_they_allocate()
    {
        foreach (var (name, form) in PgFunctions.All.Forms)
        {
            foreach (var types in Bindings(any => form.Parameters.Select(type => Bind(type, any))))
            {
                Measure(name, types, () =>
                {
                    var (found, parameters, result) = PgFunctions.All.Find(name, types)
                        ?? throw new SqlException("No overload fits.");
                    return values => found.Body(new PgCall(_context, parameters, result), values);
                });
            }
        }

        AssertWithinBudget();

        static SqlType Bind(SqlType type, SqlType any) => type switch
        {
            AnyType { Name: "anyarray" } => new ArrayType(any),
            AnyType => any,
            _ => type,
        };
    }

    [Fact]
    public void Aggregates_of_PostgreSQL_reserve_what_they_allocate()
    {
        SqlType[][] signatures =
            [.. AnyTypes.Append(PgTypes.Json).SelectMany(type => new SqlType[][] { [type], [SqlType.String, type] })];
        foreach (var (name, types) in PgAggregates.FunctionNames.SelectMany(
            name => signatures.Select(types => (name, types))))
        {
            Measure(name, types, () =>
            {
                var scope = new Scope([.. types.Select((type, index) => new ScopeColumn(null, $"c{index}", type))]);
                var call = new Call(name, [.. scope.Columns.Select(column => new ColumnReference(null, column.Name))]);
                var function = PgAggregates.CreateAggregation(call, new PgCompiler(scope, _context), _context);
                return row =>
                {
                    var run = new Run(null!, long.MaxValue, long.MaxValue, StatementBudget.Current!.Memory);
                    using var memory = run.Memory;
                    var state = function.Begin();
                    for (var i = 0; i < 3; i++)
                    {
                        state.Add(function.EvaluateArguments(row)!, run.OpenReservation());
                    }

                    return state.Result();
                };
            });
        }

        AssertWithinBudget();
    }

    [Fact]
    public void Casts_reserve_what_they_allocate()
    {
        SqlType[] sources =
        [
            .. AnyTypes,
            SqlType.Bytes,
            PgTypes.Json,
            new ArrayType(SqlType.Integer),
            new MapType(SqlType.String, SqlType.String),
        ];
        var targets = PgOids.All.Select(type => PgOids.TypeOf(type.Oid)).OfType<SqlType>().Union(sources).ToList();
        foreach (var (from, to) in sources.SelectMany(from => targets.Select(to => (from, to))))
        {
            var value = new Compiled(from, row => row[0]);
            Measure($"CAST AS {to}", [from], () => value.As(to).Evaluate);
            Measure($"::{to}", [from], () => new PgCompiler(new Scope([]), _context).CastTo(value, to).Evaluate);
        }

        AssertWithinBudget();
    }

    private static string Repeat(string part) => string.Concat(Enumerable.Repeat(part, ArgumentLength / part.Length));

    private static Dictionary<string, SqlType> Variables(SqlType any) =>
        new() { ["T"] = any, ["V"] = any, ["ANY"] = any, ["ORDERED"] = any, ["DECIMAL"] = new DecimalType(10, 2) };

    private static IEnumerable<SqlType[]> Bindings(Func<SqlType, IEnumerable<SqlType>> bind) =>
        AnyTypes.Select(any => bind(any).ToArray()).DistinctBy(types => string.Join<SqlType>(',', types));

    private static string Abbreviate(object? value) =>
        $"{value}" is { Length: > 12 } text ? $"{text[..12]}…" : $"{value}";

    private object?[] GetOrCreateValues(SqlType type)
    {
        if (!_values.TryGetValue(type, out var values))
        {
            values = CreateValues(type);
            _values[type] = values;
        }

        return values;
    }

    private object?[] CreateValues(SqlType type) => type switch
    {
        _ when PgTypes.IsJson(type) => [.. Documents],
        _ when PgTypes.IsText(type) => [.. Texts],
        _ when type == SqlType.Bytes => [new byte[2 * ArgumentLength], new byte[1], Array.Empty<byte>()],
        _ when type == SqlType.Integer => [900_000, 1],
        _ when type == SqlType.Bigint => [900_000L, 1L],
        _ when type == SqlType.Boolean => [true],
        _ when type == SqlType.Double || type == PgTypes.Real => [0.0],
        _ when type == SqlType.Date || type == SqlType.Time || type == PgTypes.Smallint => [1],
        _ when type == PgTypes.Interval => [new Interval(1, 1, 1)],
        DecimalType => [1.5m],
        LambdaType => [new Func<object?[], object?>(_ => true)],
        StructType => [new object?[] { 1 }],
        MapType map =>
            [
                Enumerable.Range(0, ArgumentLength / 8)
                    .ToDictionary(key => (object)$"{key}", key => CreateItem(map.Value, key)),
            ],
        ArrayType array =>
        [
            .. new[] { ArgumentLength / 8, 18 }.Select(
                count => Enumerable.Range(0, count).Select(at => CreateItem(array.Item, at)).ToList()),
        ],
        _ => [1L],
    };

    private object? CreateItem(SqlType type, int index) => type switch
    {
        _ when type == SqlType.String => $"{index}",
        _ when type == SqlType.Integer => index,
        ArrayType array => new List<object?> { CreateItem(array.Item, index) },
        _ => GetOrCreateValues(type)[^1],
    };

    /// <summary>Tries all combinations of arguments, or a fixed sample if there are too many.</summary>
    private void Measure(string name, SqlType[] types, Func<Func<object?[], object?>> plan)
    {
        Func<object?[], object?> call;
        try
        {
            call = plan();
        }
        catch (SqlException)
        {
            // The function does not take these types.
            return;
        }

        var choices = Array.ConvertAll(types, GetOrCreateValues);
        var count = choices.Aggregate(1L, (product, values) => product * values.Length);
        var random = new Random(1);
        for (var round = 0; round < Math.Min(count, MaxCalls); round++)
        {
            var combinationIndex = count <= MaxCalls ? round : random.NextInt64(count);
            var arguments = new object?[types.Length];
            for (var i = 0; i < arguments.Length; i++)
            {
                arguments[i] = choices[i][combinationIndex % choices[i].Length];
                combinationIndex /= choices[i].Length;
            }

            // Measure with a large budget, then call again with a budget slightly too small for that allocation.
            // Confirm a violation with a third call, because the second may only have filled a cache.
            var allocated = MeasureAllocatedBytes(call, arguments, 256L * ArgumentLength);
            var maxBytes = (allocated - SlackBytes) / GarbageFactor * 9 / 10;
            bool Exceeds() =>
                MeasureAllocatedBytes(call, arguments, maxBytes) > (GarbageFactor * maxBytes) + SlackBytes;
            if (maxBytes > 0 && Exceeds() && Exceeds())
            {
                _budgetViolations[name] = $"{name}({string.Join(" | ", arguments.Select(Abbreviate))}) allocates {allocated} bytes with a budget of {maxBytes}";
            }
        }
    }

    private long MeasureAllocatedBytes(Func<object?[], object?> call, object?[] arguments, long maxBytes)
    {
        var memory = new ServiceMemory(maxBytes);
        var before = GC.GetAllocatedBytesForCurrentThread();
        using (StatementBudget.Begin(memory, CancellationToken.None))
        {
            // Most arguments make no sense to the function. It has to stay within the budget even if it rejects them.
            _rejections += Record.Exception(() => call(arguments)) is SqlException { State: SqlError.OutOfMemory }
                ? 1
                : 0;
        }

        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.Equal(0, memory.ReservedBytes);
        return allocated;
    }

    private void AssertWithinBudget()
    {
        Assert.True(_budgetViolations.Count == 0, string.Join('\n', _budgetViolations.Values));
        Assert.True(_rejections > 20, $"Only {_rejections} calls have reached the budget.");
    }
}
