using System.Text;
using Milena.Schemas.Build;
using Milena.Schemas.Serdes;

// Milena.Schemas.Build.targets is the only caller.
if (args is not ([_, _, "check", _] or [_, _, "release"]))
{
    await Console.Error.WriteLineAsync("usage: Milena.Schemas.Build FOLDER LIST (check CODE | release)");
    return 2;
}

Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
var build = new SchemaBuild(Path.GetFullPath(args[0]), SchemaItem.ReadList(args[1]), Console.Out)
{
    RegistryUrls = ReadVariable("MILENA_SCHEMA_REGISTRY"),
    RegistryOptions = new SchemaRegistryOptions
    {
        BasicAuth = ReadVariable("MILENA_REGISTRY_LOGIN"),
        BearerToken = ReadVariable("MILENA_REGISTRY_TOKEN"),
    },
};
var hasSucceeded = args[2] == "check" ? await build.CheckAsync(codeFile: args[3]) : await build.ReleaseAsync();
return hasSucceeded ? 0 : 1;

static string? ReadVariable(string name) =>
    Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
