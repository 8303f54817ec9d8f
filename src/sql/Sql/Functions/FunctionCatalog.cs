using Milena.Platform;
using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Parsing;

namespace Milena.Sql.Functions;

internal enum FunctionKind
{
    Scalar,
    Aggregate,
    Table,
}

/// <summary>One overload of a function.</summary>
/// <param name="Call">Receives the arguments and the result type.</param>
/// <param name="AcceptsNull">
/// Whether the function is called with null arguments. If not, a null argument makes the result null.
/// </param>
/// <param name="Prepare">
/// Creates the implementation for given argument types; null if it does not depend on them.
/// </param>
/// <param name="ResultOf">
/// Computes the result type if the signature cannot express it; returns null to use the signature's.
/// </param>
internal sealed record Function(
    string Name,
    Signature Signature,
    Func<object?[], SqlType, object?> Call,
    bool AcceptsNull,
    Func<IReadOnlyList<SqlType?>, Func<object?[], object?>>? Prepare = null,
    Func<IReadOnlyList<SqlType?>, SqlType?>? ResultOf = null);

/// <summary>The documentation of a function.</summary>
/// <param name="Category">One of ksqlDB's function categories, such as MATHEMATICAL.</param>
/// <param name="Forms">The signatures of the function's overloads.</param>
internal sealed record FunctionDescription(
    string Name,
    FunctionKind Kind,
    string Category,
    string Text,
    IReadOnlyList<Signature> Forms,
    FunctionOrigin Origin);

/// <summary>Where a function comes from.</summary>
/// <param name="Path">The path of the assembly.</param>
internal sealed record FunctionOrigin(string Author, string Version, string Path)
{
    /// <summary>The origin of built-in functions.</summary>
    public static FunctionOrigin Internal { get; } = new("", "", "internal");
}

/// <summary>The functions of the language, by name.</summary>
internal sealed class FunctionCatalog
{
    private readonly Dictionary<string, Definition> _byName;
    private readonly IReadOnlyDictionary<string, AggregateDefinition> _aggregates;
    private string _currentCategory = "";

    private FunctionCatalog(
        Dictionary<string, Definition> byName, IReadOnlyDictionary<string, AggregateDefinition> aggregates)
    {
        _byName = byName;
        _aggregates = aggregates;
    }

    public static FunctionCatalog Standard { get; } = CreateStandardCatalog();

    /// <summary>Settings such as <c>ksql.functions.collect_list.limit</c>.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; private init; } = new Dictionary<string, string>();

    /// <summary>The dialect of the statement that calls the functions.</summary>
    public IDialect Dialect { get; private init; } = KsqlDialect.Instance;

    /// <summary>All functions, including aggregate functions, ordered by name.</summary>
    public IEnumerable<FunctionDescription> Descriptions => _byName.Values.Select(DescribeFunction)
        .Concat(_aggregates.Values.Select(DescribeAggregate))
        .OrderBy(function => function.Name, StringComparer.Ordinal);

    public FunctionCatalog With(IReadOnlyDictionary<string, string> settings) =>
        new(_byName, _aggregates) { Settings = settings };

    public FunctionCatalog With(IDialect dialect) =>
        new(_byName, _aggregates) { Settings = Settings, Dialect = dialect };

    /// <summary>A catalog with additional functions. Their names must be new.</summary>
    public FunctionCatalog With(IEnumerable<Definition> functions, IEnumerable<AggregateDefinition> aggregates)
    {
        var allFunctions = _byName.Values.Concat(functions).ToDictionary(definition => definition.Name);
        var allAggregates = _aggregates.Values.Concat(aggregates).ToDictionary(aggregate => aggregate.Name);
        return new FunctionCatalog(allFunctions, allAggregates) { Settings = Settings };
    }

    /// <summary>Defines a function. Add its overloads to the result.</summary>
    /// <param name="description">For users, in one or two sentences.</param>
    /// <param name="category">Null for the category that is currently being added.</param>
    public Definition Define(
        string name, string description, FunctionKind kind = FunctionKind.Scalar, string? category = null)
    {
        var definition = new Definition(name, description, kind, category ?? _currentCategory);
        _byName[name] = definition;
        return definition;
    }

    public IExpressionCompiler CreateCompiler(Scope scope) => Dialect.CreateCompiler(scope, this);

    public bool Has(string name) => _byName.ContainsKey(name) || HasAggregate(name);

    public bool HasAggregate(string name) => _aggregates.ContainsKey(name);

    public bool HasTableFunction(string name) =>
        _byName.TryGetValue(name, out var definition) && definition.Kind == FunctionKind.Table;

    /// <summary>Whether an expression is the call of an aggregate function.</summary>
    public bool IsAggregate(Expression expression) =>
        expression is Call { Over: null } call && (HasAggregate(call.Name) || Dialect.HasAggregate(call.Name));

    /// <summary>Resolves the call of an aggregate function.</summary>
    /// <param name="arguments">The compiled arguments of the call.</param>
    /// <exception cref="SqlException">No overload accepts these arguments.</exception>
    public Aggregate FindAggregate(Call call, Compiled[] arguments) =>
        _aggregates[call.Name].ResolveCall(
            [.. arguments.Select(argument => argument.Type ?? SqlType.String)],
            [.. call.Arguments.Select(argument => (argument as Literal)?.Value)],
            Settings);

    /// <summary>Finds the best overload for the arguments, wrapped so that each call reserves its memory.</summary>
    /// <exception cref="SqlException">There is no such function, or no overload accepts these arguments.</exception>
    public (Function Function, IReadOnlyList<SqlType> Parameters, SqlType Result) Find(
        string name, IReadOnlyList<SqlType?> arguments, FunctionKind kind = FunctionKind.Scalar)
    {
        if (!_byName.TryGetValue(name, out var definition))
        {
            if (HasAggregate(name))
            {
                throw new SqlException($"The aggregate function {name} cannot stand here.");
            }

            throw CreateUnknownFunctionError(name);
        }

        if (definition.Kind != kind)
        {
            throw new SqlException(
                $"The table function {name} can only stand in the SELECT of a query on a stream, and not within another table function.");
        }

        var (best, bindings) = FindBestOverload(definition, arguments);
        IReadOnlyList<SqlType> parameters =
            [.. arguments.Select((_, index) => Signature.Bind(best.Signature.ParameterAt(index), bindings))];
        var result = best.ResultOf?.Invoke(arguments) ?? Signature.Bind(best.Signature.Result, bindings);
        if (best.Prepare is { } prepare)
        {
            var call = prepare(parameters);
            best = best with { Call = (values, _) => call(values) };
        }

        var guard = new CallGuard(FunctionGrowth.Of(name));
        var body = best.Call;
        return (best with { Call = (values, type) => guard.Call(values, type, body) }, parameters, result);
    }

    /// <summary>
    /// Rejects calls of unknown functions. This check runs first, because later checks would report a misleading error
    /// about an unknown or ungrouped column in the call's arguments.
    /// </summary>
    /// <exception cref="SqlException">An expression calls a function that does not exist.</exception>
    public void CheckNames(IEnumerable<Expression> expressions)
    {
        if (Dialect.Rules.HasOwnFunctions)
        {
            return;
        }

        var calls = expressions.SelectMany(expression => expression.All).OfType<Call>();
        if (calls.FirstOrDefault(call => !Has(call.Name)) is { } unknown)
        {
            throw CreateUnknownFunctionError(unknown.Name);
        }
    }

    /// <summary>The error for arguments that match no overload. It lists the valid signatures.</summary>
    public static SqlException CreateNoOverloadError(
        string name, IEnumerable<SqlType?> arguments, IEnumerable<Signature> forms)
    {
        var argumentTypes = string.Join(", ", arguments.Select(type => type?.ToString() ?? "NULL"));
        var signatures = string.Join("; ", forms.Select(form => form.Format(name)));
        return new SqlException($"{name} has no form that takes ({argumentTypes}). Its forms are: {signatures}");
    }

    /// <returns>The closest overload, and the types that its type variables are bound to.</returns>
    private static (Function Overload, Dictionary<string, SqlType> Bindings) FindBestOverload(
        Definition definition, IReadOnlyList<SqlType?> arguments)
    {
        Function? best = null;
        Dictionary<string, SqlType>? bestBindings = null;
        var bestDistance = int.MaxValue;
        foreach (var form in definition.Overloads)
        {
            if (form.Signature.Match(arguments, out var bindings) is { } distance && distance < bestDistance)
            {
                best = form;
                bestBindings = bindings;
                bestDistance = distance;
            }
        }

        if (best is null)
        {
            throw CreateNoOverloadError(
                definition.Name, arguments, definition.Overloads.Select(form => form.Signature));
        }

        return (best, bestBindings!);
    }

    private static FunctionDescription DescribeFunction(Definition definition) => new(
        definition.Name,
        definition.Kind,
        definition.Category,
        definition.Description,
        [.. definition.Overloads.Select(form => form.Signature)],
        definition.Origin);

    private static FunctionDescription DescribeAggregate(AggregateDefinition aggregate) => new(
        aggregate.Name,
        FunctionKind.Aggregate,
        aggregate.Category,
        aggregate.Description,
        [.. aggregate.Forms.Select(form => form.Signature)],
        aggregate.Origin);

    private static FunctionCatalog CreateStandardCatalog()
    {
        var catalog = new FunctionCatalog([], Aggregates.All);
        catalog.AddCategory("MATHEMATICAL", NumberFunctions.AddTo);
        catalog.AddCategory("STRING", TextFunctions.AddTo);
        catalog.AddCategory("STRING", MaskFunctions.AddTo);
        catalog.AddCategory("REGULAR EXPRESSION", PatternFunctions.AddTo);
        catalog.AddCategory("STRING", BytesFunctions.AddTo);
        catalog.AddCategory("ARRAY", CollectionFunctions.AddTo);
        catalog.AddCategory("MAP", MapFunctions.AddTo);
        catalog.AddCategory("JSON", JsonFunctions.AddTo);
        catalog.AddCategory("URL", UrlFunctions.AddTo);
        catalog.AddCategory("DATE / TIME", TimeFunctions.AddTo);
        catalog.AddCategory("TABLE", TableFunctions.AddTo);
        return catalog;
    }

    private void AddCategory(string category, Action<FunctionCatalog> defineFunctions)
    {
        _currentCategory = category;
        defineFunctions(this);
    }

    private SqlException CreateUnknownFunctionError(string name) =>
        new($"There is no function named '{name}'.{UnsupportedSql.ForFunction(name) ?? SuggestSimilarName(name)}");

    private string SuggestSimilarName(string name) =>
        Spelling.Nearest(name, _byName.Keys) is { } similar ? $" Did you mean {similar}?" : "";

    /// <summary>A function with all its overloads.</summary>
    internal sealed class Definition(string name, string description, FunctionKind kind, string category)
    {
        private readonly List<Function> _overloads = [];

        public string Name => name;

        public string Description => description;

        public FunctionKind Kind => kind;

        public string Category => category;

        public FunctionOrigin Origin { get; init; } = FunctionOrigin.Internal;

        public IReadOnlyList<Function> Overloads => _overloads;

        /// <param name="signature">The parameter and result types.</param>
        public Definition AddOverload(
            string signature,
            Func<object?[], object?> call,
            bool takesNull = false,
            Func<IReadOnlyList<SqlType?>, SqlType?>? resultOf = null) =>
            AddOverloadWithResultType(signature, (arguments, _) => call(arguments), takesNull, resultOf);

        /// <param name="call">Also receives the result type.</param>
        public Definition AddOverloadWithResultType(
            string signature,
            Func<object?[], SqlType, object?> call,
            bool takesNull = false,
            Func<IReadOnlyList<SqlType?>, SqlType?>? resultOf = null)
        {
            _overloads.Add(new Function(name, Signature.Parse(signature), call, takesNull, ResultOf: resultOf));
            return this;
        }

        /// <param name="call">Also receives the result type.</param>
        public Definition Form(Signature signature, Func<object?[], SqlType, object?> call, bool takesNull)
        {
            _overloads.Add(new Function(name, signature, call, takesNull));
            return this;
        }

        /// <param name="prepare">Creates the implementation for given argument types.</param>
        public Definition AddOverloadFactory(
            string signature, Func<IReadOnlyList<SqlType?>, Func<object?[], object?>> prepare, bool takesNull = false)
        {
            _overloads.Add(new Function(
                name,
                Signature.Parse(signature),
                (_, _) => throw new InvalidOperationException($"{name} is not prepared."),
                takesNull,
                prepare));
            return this;
        }
    }
}
