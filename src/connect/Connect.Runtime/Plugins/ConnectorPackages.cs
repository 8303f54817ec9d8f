namespace Milena.Connect.Runtime;

/// <summary>A package with plug-ins.</summary>
/// <param name="Kinds">Some of source, sink, transform and converter.</param>
/// <param name="State">Whether connectors can use it.</param>
public sealed record ConnectorPackage(string Id, string Version, string Description, IReadOnlyList<string> Kinds, PackageState State);

public enum PackageState
{
    /// <summary>It comes with the program.</summary>
    BuiltIn,

    Installed,

    /// <summary>Available from a package feed.</summary>
    Available,
}

/// <param name="Problems">The errors of feeds that could not be queried.</param>
public sealed record ConnectorPackages(IReadOnlyList<ConnectorPackage> Packages, IReadOnlyList<string> Problems);
