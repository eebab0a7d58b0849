const { startCluster } = require('flotilla/testing');
const { startShipping } = require('./shipping.js');

let cluster;
beforeEach(async () => {
  cluster = await startCluster({ topics: { orders: 1 } });
});
afterEach(async () => {
  await cluster.stop();
  jest.useRealTimers();
});

test('every order is shipped, although the leader dies', async () => {
  const ship = jest.fn();
  const stopShipping = await startShipping(cluster.brokers, ship);
  await cluster.waitForGroup('shipping');

  await cluster.produce('orders', [{ value: 'kettle' }]);
  await cluster.kill(await cluster.leader('orders'));
  await cluster.produce('orders', [{ value: 'teapot' }]);

  await cluster.waitForLag('shipping');
  await stopShipping();
  expect(ship.mock.calls).toEqual([['kettle'], ['teapot']]);
});

test('orders expire after a week, and fake timers do not stop the brokers', async () => {
  jest.useFakeTimers();
  await cluster.produce('orders', [{ value: 'kettle' }]);
  await cluster.advanceTime('8d');
  await cluster.produce('orders', [{ value: 'teapot' }]);

  expect(await cluster.records('orders')).toStrictEqual([
    { partition: 0, offset: 1, timestamp: expect.any(Number), key: null, value: 'teapot', headers: {} },
  ]);
  await expect(cluster.records('returns')).rejects.toBeInstanceOf(Error);
});
