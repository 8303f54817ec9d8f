using System.ComponentModel;
using System.Reflection;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;

namespace Milena.Connect.Runtime;

/// <summary>A plug-in class that configurations can name.</summary>
/// <param name="ClassName">
/// The name shown in lists: its first <see cref="PluginAttribute"/>, or the full name of its class.
/// </param>
/// <param name="Names">All names by which it can be found.</param>
public sealed record Plugin(PluginKind Kind, string ClassName, IReadOnlyList<string> Names, string Version, Type Type)
{
    /// <summary>A Java class name with one of these suffixes is also found without it.</summary>
    private static readonly string[] OptionalSuffixes = ["Connector", "Converter"];

    /// <inheritdoc cref="Connector.Databases"/>
    internal IEnumerable<DatabaseDialect> Databases { get; init; } = [];

    /// <summary>Whether it is part of the program, and not from a folder.</summary>
    internal bool IsBuiltIn { get; init; }

    internal string? Title => Type.GetCustomAttribute<DisplayNameAttribute>()?.DisplayName;

    /// <summary>The description of the class, or else that of its assembly.</summary>
    internal string? Description =>
        Type.GetCustomAttribute<DescriptionAttribute>()?.Description
        ?? Type.Assembly.GetCustomAttribute<AssemblyDescriptionAttribute>()?.Description;

    /// <exception cref="ConfigException">
    /// The class cannot be instantiated: its constructor fails, or a dependency is missing.
    /// </exception>
    public T Create<T>()
        where T : class
    {
        try
        {
            var instance = Activator.CreateInstance(Type)!;
            if (instance is Connector connector)
            {
                connector.Databases = Databases;
            }

            return (T)instance;
        }
        catch (Exception e)
            when (e is TargetInvocationException or TypeInitializationException or TypeLoadException
                or MissingMethodException or IOException
                or BadImageFormatException)
        {
            var cause = e is TargetInvocationException { InnerException: { } inner } ? inner : e;
            throw new ConfigException($"The plug-in {ClassName} {Version} cannot be used: {cause.Message}", cause);
        }
    }

    /// <summary>Null if the class is not a plug-in.</summary>
    internal static Plugin? Of(Type type)
    {
        var isPublicAndConcrete = type.IsPublic && !type.IsAbstract;
        if (!isPublicAndConcrete
            || PluginKinds.Of(type) is not { } kind
            || type.GetConstructor(Type.EmptyTypes) is null)
        {
            return null;
        }

        List<string> names =
            [.. type.GetCustomAttributes<PluginAttribute>().Select(attribute => attribute.Name), type.FullName!];
        return new Plugin(
            kind, names[0], [.. names.SelectMany(WithShortForms).Distinct()], GetPackageVersion(type.Assembly), type);
    }

    /// <summary>The package version, which may be a prerelease, without the commit suffix.</summary>
    private static string GetPackageVersion(Assembly assembly) =>
        assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0]
            ?? assembly.GetName().Version?.ToString(3) ?? "0";

    /// <summary>
    /// Returns a name and its short forms. As in Kafka, <c>org.example.FileSourceConnector</c> can also be written as
    /// <c>FileSourceConnector</c> or <c>FileSource</c>.
    /// </summary>
    private static IEnumerable<string> WithShortForms(string name)
    {
        yield return name;
        var simpleName = name[(name.LastIndexOf('.') + 1)..];
        yield return simpleName;
        foreach (var suffix in OptionalSuffixes)
        {
            if (simpleName.EndsWith(suffix, StringComparison.Ordinal) && simpleName.Length > suffix.Length)
            {
                yield return simpleName[..^suffix.Length];
            }
        }
    }
}
