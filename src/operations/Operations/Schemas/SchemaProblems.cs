using Milena.Schemas;

namespace Milena.Operations.Schemas;

/// <summary>Parses a registry's messages about incompatible schemas.</summary>
public static class SchemaProblems
{
    public static IReadOnlyList<SchemaProblem> Read(IEnumerable<string> messages) =>
        [
            .. Incompatibility.Read(messages)
                .Select(problem => new SchemaProblem(problem.Reason, problem.Path, problem.IsInNew)),
        ];
}
