using System.Reflection;

namespace Milena.Node.Commands;

/// <summary>Which build this is: the version, and after a plus the commit that it was built from, where that is known.</summary>
internal static class ProgramVersion
{
    public static string Text { get; } =
        typeof(ProgramVersion).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
}
