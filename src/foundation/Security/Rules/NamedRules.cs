using System.Runtime.InteropServices;

namespace Milena.Security.Rules;

/// <summary>The rules for one resource type, indexed by resource name and prefix. Immutable.</summary>
internal sealed class NamedRules
{
    /// <summary>A name that no resource has, because names cannot contain this character.</summary>
    public const string ImpossibleName = "\u0001";

    private readonly HostRules? _forAllNames;
    private readonly Dictionary<string, HostRules> _byName;

    /// <summary>Sorted ordinally.</summary>
    private readonly string[] _prefixes;

    /// <summary>For each prefix, the index of the longest other prefix that it starts with, or -1.</summary>
    private readonly int[] _parentIndexes;
    private readonly HostRules[] _byPrefix;

    public NamedRules(IEnumerable<AccessRule> rules)
    {
        var byIsPrefixed = rules.ToLookup(rule => rule.Pattern == RulePattern.Prefixed);
        _byName = byIsPrefixed[false].GroupBy(rule => rule.ResourceName)
            .ToDictionary(group => group.Key, group => new HostRules(group), StringComparer.Ordinal);
        _byName.Remove(AccessRule.Any, out _forAllNames);
        var prefixes = byIsPrefixed[true].GroupBy(rule => rule.ResourceName)
            .OrderBy(group => group.Key, StringComparer.Ordinal)
            .ToList();
        _prefixes = [.. prefixes.Select(group => group.Key)];
        _byPrefix = [.. prefixes.Select(group => new HostRules(group))];
        _parentIndexes = new int[_prefixes.Length];
        for (var i = 0; i < _prefixes.Length; i++)
        {
            _parentIndexes[i] = FindMatchingAncestor(i - 1, _prefixes[i]);
        }
    }

    /// <summary>
    /// One example name for each literal or prefix rule: the literal name, or the prefix extended to a name that is in
    /// no rule.
    /// </summary>
    public IEnumerable<string> SampleNames => _byName.Keys.Concat(_prefixes.Select(prefix => prefix + ImpossibleName));

    public bool HasAny(string name) =>
        _forAllNames is not null || _byName.ContainsKey(name) || FindLongestPrefix(name) >= 0;

    /// <summary>Adds the permissions of all rules that match the name and the host.</summary>
    public void Collect(string name, string host, ref Permissions permissions)
    {
        _forAllNames?.Collect(host, ref permissions);
        if (_byName.Count > 0 && _byName.TryGetValue(name, out var exact))
        {
            exact.Collect(host, ref permissions);
        }

        for (var i = FindLongestPrefix(name); i >= 0; i = _parentIndexes[i])
        {
            _byPrefix[i].Collect(host, ref permissions);
        }
    }

    /// <summary>
    /// Returns the index of the longest prefix that matches the name, or -1.
    /// </summary>
    /// <remarks>
    /// A binary search finds the last entry that sorts at or before the name. Every entry between a matching prefix and
    /// the name starts with that prefix. The longest match is therefore the found entry or one of its ancestors in
    /// <see cref="_parentIndexes"/>.
    /// </remarks>
    private int FindLongestPrefix(string name)
    {
        var low = 0;
        var high = _prefixes.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (string.CompareOrdinal(_prefixes[middle], name) <= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return FindMatchingAncestor(low - 1, name);
    }

    private int FindMatchingAncestor(int startIndex, string name)
    {
        var i = startIndex;
        while (i >= 0 && !name.StartsWith(_prefixes[i], StringComparison.Ordinal))
        {
            i = _parentIndexes[i];
        }

        return i;
    }
}

/// <summary>The permissions for one resource name or prefix, indexed by client address.</summary>
internal sealed class HostRules
{
    /// <summary>
    /// A rule for one of these holds for all, because a client of <c>localhost</c> may connect from either address.
    /// The last is Java's way to write the second.
    /// </summary>
    private static readonly string[] LoopbackHosts = ["127.0.0.1", "::1", "0:0:0:0:0:0:0:1"];

    private readonly Permissions _forAllHosts;
    private readonly Dictionary<string, Permissions>? _byHost;

    public HostRules(IEnumerable<AccessRule> rules)
    {
        foreach (var rule in rules)
        {
            if (rule.Host == AccessRule.Any)
            {
                _forAllHosts.Add(rule);
                continue;
            }

            _byHost ??= new(StringComparer.Ordinal);
            var hosts = LoopbackHosts.Contains(rule.Host) ? LoopbackHosts : [rule.Host];
            foreach (var host in hosts)
            {
                CollectionsMarshal.GetValueRefOrAddDefault(_byHost, host, out _).Add(rule);
            }
        }
    }

    public void Collect(string host, ref Permissions permissions)
    {
        permissions.Add(_forAllHosts);
        if (_byHost is not null && _byHost.TryGetValue(host, out var hostPermissions))
        {
            permissions.Add(hostPermissions);
        }
    }
}
