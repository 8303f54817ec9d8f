using Milena.Sql.Functions;

namespace Milena.Sql.Server.Entities;

/// <summary>Serves SHOW FUNCTIONS and DESCRIBE FUNCTION.</summary>
internal static class FunctionResponses
{
    public static Entity List(string text, FunctionCatalog functions) => new FunctionList(
        text,
        [
            .. functions.Descriptions.Select(
                function => new FunctionEntity(function.Name, GetKindName(function), function.Category)),
        ]);

    /// <exception cref="SqlException">There is no such function.</exception>
    public static Entity Describe(string text, string name, FunctionCatalog functions)
    {
        var function = functions.Descriptions.FirstOrDefault(description => description.Name == name)
            ?? throw new SqlException($"There is no function named '{name}'. SHOW FUNCTIONS lists them.");
        return new FunctionDescriptionEntity(
            text,
            function.Name,
            function.Text,
            function.Origin.Author,
            function.Origin.Version,
            function.Origin.Path,
            [.. function.Forms.Select(DescribeSignature)],
            GetKindName(function));
    }

    private static string GetKindName(FunctionDescription function) => function.Kind.ToString().ToUpperInvariant();

    private static FunctionForm DescribeSignature(Signature form)
    {
        var arguments = new List<FunctionArgument>();
        foreach (var (index, type) in form.Parameters.Index())
        {
            var isVariadic = form.IsVariadic && index == form.Parameters.Count - 1;
            arguments.Add(new FunctionArgument(form.Names[index], type.ToString(), Description: "", isVariadic));
        }

        return new FunctionForm(
            arguments, form.Result.ToString(), "", [.. arguments.Select(argument => argument.Type)]);
    }
}
