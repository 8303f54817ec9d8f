namespace Milena.Sql.Functions;

/// <summary>An aggregate function with all its overloads. Each overload creates the aggregate for a call.</summary>
/// <param name="Forms">The overloads: a signature, and a factory for the aggregate.</param>
internal sealed record AggregateDefinition(
    string Name, string Description, IReadOnlyList<(Signature Signature, Func<AggregateCall, Aggregate> Make)> Forms)
{
    public AggregateDefinition(
        string name, string description, params (string Signature, Func<AggregateCall, Aggregate> Make)[] forms)
        : this(name, description, [.. forms.Select(form => (Signature.Parse(form.Signature), form.Make))])
    {
    }

    public string Category { get; init; } = "AGGREGATE";

    public FunctionOrigin Origin { get; init; } = FunctionOrigin.Internal;

    /// <param name="types">The types of the arguments.</param>
    /// <param name="literals">The values of the literal arguments.</param>
    /// <exception cref="SqlException">No overload accepts these arguments.</exception>
    public Aggregate ResolveCall(
        IReadOnlyList<SqlType> types, IReadOnlyList<object?> literals, IReadOnlyDictionary<string, string> settings)
    {
        var best = Forms.Select(form => (Distance: form.Signature.Match(types, out _), form.Make))
            .Where(entry => entry.Distance is not null)
            .OrderBy(entry => entry.Distance)
            .FirstOrDefault();
        if (best.Make is null)
        {
            throw FunctionCatalog.CreateNoOverloadError(Name, types, Forms.Select(form => form.Signature));
        }

        var aggregate = best.Make(new AggregateCall(Name, types, literals, settings));
        if (types.All(Sizes.IsFixed))
        {
            return aggregate;
        }

        // Add returns the aggregate's state. The state's owner accounts for that memory, so the guard must not.
        var guard = new CallGuard(Growth.Usual) { CountsResults = false };
        Func<object?[], object?, object?> add = (row, state) => aggregate.Add(state, row);
        return aggregate with { Add = (state, row) => guard.Call(row, state, add) };
    }
}
