using Milena.Sql.Types;

namespace Milena.Sql.Functions;

/// <summary>An aggregate function with all its forms, each of which makes the function for a call.</summary>
internal sealed record AggregateDefinition(string Name, string Description, IReadOnlyList<(Signature Signature, Func<AggregateCall, Aggregate> Make)> Forms)
{
    public AggregateDefinition(string name, string description, params (string Signature, Func<AggregateCall, Aggregate> Make)[] forms)
        : this(name, description, [.. forms.Select(form => (Signature.Parse(form.Signature), form.Make))])
    {
    }

    public string Category { get; init; } = "AGGREGATE";

    public FunctionOrigin Origin { get; init; } = FunctionOrigin.Internal;

    /// <param name="types">Those of its arguments.</param>
    /// <param name="literals">Their values, where they stand in the statement.</param>
    /// <exception cref="SqlException">It does not take these.</exception>
    public Aggregate Call(IReadOnlyList<SqlType> types, IReadOnlyList<object?> literals, IReadOnlyDictionary<string, string> settings)
    {
        var best = Forms.Select(form => (Distance: form.Signature.Match(types, out _), form.Make)).Where(one => one.Distance is not null).OrderBy(one => one.Distance).FirstOrDefault();
        return best.Make?.Invoke(new AggregateCall(Name, types, literals, settings)) ?? throw FunctionCatalog.Refusal(Name, types, Forms.Select(form => form.Signature));
    }
}
