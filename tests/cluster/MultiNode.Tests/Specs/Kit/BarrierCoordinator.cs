namespace Milena.MultiNode.Tests.Specs.Kit;

/// <summary>Holds each role at a named barrier until all have entered it. Thread-safe.</summary>
internal sealed class BarrierCoordinator(IReadOnlyList<RoleName> roles)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<RoleName, long> _entered = [];
    private TaskCompletionSource<long> _passed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string _name = "";

    /// <returns>The highest metadata offset that any role passed to this barrier.</returns>
    /// <exception cref="InvalidOperationException">Other roles wait at another barrier.</exception>
    public Task<long> EnterAsync(RoleName role, string name, long offset)
    {
        lock (_lock)
        {
            if (_entered.Count > 0 && name != _name)
            {
                throw new InvalidOperationException($"The role {role} enters '{name}'. {Describe()}");
            }

            var passed = _passed;
            _name = name;
            _entered.Add(role, offset);
            if (_entered.Count == roles.Count)
            {
                passed.SetResult(_entered.Values.Max());
                _entered.Clear();
                _passed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return passed.Task;
        }
    }

    public string Describe()
    {
        lock (_lock)
        {
            return _entered.Count == 0
                ? $"All roles have passed the barrier '{_name}'."
                : $"The barrier '{_name}' waits for: {string.Join(", ", roles.Except(_entered.Keys))}.";
        }
    }
}
