"""The kind of task on which the fold was tuned: an order names its customer and its courier."""

import json


class Shop:
    def reset(self, records: dict[str, dict[str, str]], **row: object) -> None:
        self.records = records

    def get_order(self, order_id: int) -> str:
        """Get the item, the customer_id and the courier_id of an order."""
        return self._find(str(order_id))

    def get_customer(self, customer_id: str) -> str:
        """Get the name and the city of a customer."""
        return self._find(customer_id)

    def get_courier(self, courier_id: str) -> str:
        """Get the vehicle of a courier."""
        return self._find(courier_id)

    def _find(self, key: str) -> str:
        return json.dumps(self.records.get(key, {"error": "not found"}))
